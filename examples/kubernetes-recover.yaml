# A patch for the StatefulSet "controller" of kubernetes.yaml, for use after a majority of the controllers is lost.
# It stops all pods but one. When you delete that pod, the new one has the same name and volume, but runs no server.
# You then run kstorage recover in it: see "Recover the controllers" in docs/kubernetes.md.
# If you edit this patch, change only fields that kubernetes.yaml sets. Otherwise kubectl apply would not undo it.
spec:
  ordinals: {start: 0} # the number of the controller that has kept its volume
  replicas: 1
  template:
    spec:
      containers:
        - name: controller
          args: [status, --wait, --timeout, 24h] # keeps the pod alive: the image has no sleep
          livenessProbe: null
          readinessProbe: null

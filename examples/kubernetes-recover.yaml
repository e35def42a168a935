# A patch for the StatefulSet "controller" of kubernetes.yaml, for use after a majority of the controllers is lost.
# It leaves one pod. After you delete that pod, its successor has the name and the volume of a controller, but runs no
# server. You then run kstorage recover in it: see docs/kubernetes.md.
# Change only fields that kubernetes.yaml sets, because apply would not remove any other.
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

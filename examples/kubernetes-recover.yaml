# A patch for the StatefulSet "controller" of kubernetes.yaml, for use after a majority of the controllers is lost.
# It leaves one idle pod, which has the name and the volume of a controller, but runs no server. You then run
# kstorage recover in that pod: see docs/containers.md.
spec:
  ordinals: {start: 0} # the number of the controller that has kept its volume
  replicas: 1
  # This makes Kubernetes replace the pod. Without partition: 0, it may create the new pod from the old template.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  template:
    spec:
      containers:
        - name: controller
          args: [status, --wait, --timeout, 24h] # keeps the pod alive: the image has no sleep
          livenessProbe: null
          readinessProbe: null

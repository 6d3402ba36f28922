# Three nodes on one machine, as with kind or minikube.
spread: none
resources:
  requests: {cpu: 100m}
  limits: {memory: 256Mi}
storage: {size: 1Gi}
preStopSeconds: 5

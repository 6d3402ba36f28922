# For kube-prometheus-stack, installed as the release "prometheus".
monitoring:
  podMonitor: true
  alerts: true
  labels: {release: prometheus}

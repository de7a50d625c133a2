# For ingress-nginx. Any proxy works if it terminates TLS, passes WebSockets (/v1/opamp) and does not buffer
# /api/v1/events.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: myriarch
  annotations:
    nginx.ingress.kubernetes.io/proxy-buffering: "off" # stream events and downloads
    nginx.ingress.kubernetes.io/proxy-read-timeout: "300" # agents may be idle for longer than the default 60 s
    nginx.ingress.kubernetes.io/proxy-body-size: 96m # a preview may send a whole repository
spec:
  ingressClassName: nginx
  tls:
    - { hosts: [fleet.example.com], secretName: myriarch-tls }
  rules:
    - host: fleet.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: myriarch-api
                port: { name: http }

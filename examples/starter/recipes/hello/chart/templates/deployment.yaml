apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  selector:
    matchLabels: {app: hello}
  template:
    metadata:
      labels: {app: hello}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: hello
          image: {{ quote .Values.image }}
          command: [sh, -c, 'echo "$MESSAGE"; sleep inf']
          env:
            - {name: MESSAGE, value: {{ quote .Values.message }}}

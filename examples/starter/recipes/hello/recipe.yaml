apiVersion: packages.nimbus.example/v1
kind: Recipe
metadata:
  name: hello
spec:
  format: 2
  version: 1.0.0
  sources:
    chart: {dir: chart}
  charts:
    hello: {from: [chart]}
  package:
    rollback: {safe: true}
    variants:
      - name: default
        components:
          - {name: hello, path: hello, install: {namespace: hello}}

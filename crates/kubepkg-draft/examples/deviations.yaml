# The expected result of each recorded case in which kpt's own result is a defect. Model-labelled from the note of the case.
#
# The result is the local package, byte for byte, with the new lock and:
#   edits      [file, old text, new text]
#   upstream   files that are as upstream has them, or absent if it has none
#   moved      renamed files
#   conflicts  the number of conflicts; 0 by default
#   error      text in the error, instead of a result
a12: {conflicts: 1, edits: [[d.yaml, "          requests:\n            cpu: 300m\n            memory: 64Mi\n", ""]]}
a13: {conflicts: 1}
a16: {edits: [[cm.yaml, fast, slow]]}
a18: {conflicts: 1, upstream: [x.yaml]}
a20: {edits: [[x.yaml, "port: 80", 'port: "80"']]}
a22: {edits: [[cm.yaml, one, ONE]]}
a25: {edits: [[cm.yaml, 'a: "1"', 'a: "2"']]}
a26: {edits: [[d.yaml, "replicas: 5", "replicas: 5 # kpt-set: ${replicas}"]]}
a28: {edits: [[x.yaml, "k: v", "k: w"]]}
a29: {error: already set}
a30: {edits: [[x.yaml, "h: 1", "h: 2"]]}
a31: {conflicts: 1, edits: [[x.yaml, '"auto"', "false"]]}
a32: {upstream: [x.yaml]}
a35: {conflicts: 1, edits: [[x.yaml, '"80"', "81"]]}
a40: {edits: [[d.yaml, "ports:", "# added by upstream\n        - name: UP # line\n          value: \"1\"\n        ports:"]]}
a41: {edits: [[cm.yaml, 'a: "1"', 'a: "2"']]}
a42: {upstream: [cm.yaml, d.yaml]}
a43: {conflicts: 1, upstream: [d.yaml]}
a44: {upstream: [d.yaml]}
b04: {conflicts: 1}
b06: {conflicts: 1}
b08: {conflicts: 1}
b12: {error: duplicate merge key REGION}
b14: {edits: [[d.yaml, "protocol: TCP", "protocol: TCP\n          name: http"]]}
b19: {conflicts: 1, upstream: [p.yaml]}
b20: {edits: [[s.yaml, "8080", "8081"]]}
b21: {edits: [[s.yaml, "9999", "9999\n    protocol: TCP"]]}
b25: {edits: [[p.yaml, "image: x", "image: y"]]}
b26: {conflicts: 1}
b28: {conflicts: 1}
d03: {edits: [[f.yaml, "size: 1", "size: 10"], [f.yaml, "size: 4", "size: 4\n  - name: up\n    size: 3"]]}
d10: {edits: [[d.yaml, "web:1.0", "web:2.0"]]}
e12: {edits: [[cm.yaml, 'a: "1"', 'a: "2"']], moved: {cm.yaml: conf/cm.yaml}}
e13: {edits: [[conf/cm.yaml, 'a: "1"', 'a: "2"']]}
e23: {edits: [[l.yaml, 'a: "1"', 'a: "2"']]}
e30: {edits: [[cm.yaml, 'a: "1"', 'a: "2"']]}
e33: {}
f05: {conflicts: 1}
f06: {upstream: [.gitignore, .github/x.txt]}
g05: {conflicts: 1}
g08: {conflicts: 1}
g10: {edits: [[Kptfile, "# why", "# why\n  site: https://example.com"]]}
g15: {error: Modified}
g16: {error: NoLock}
g19: {edits: [[Kptfile, "a: x", "a: up"]]}
h08: {edits: [[sub/s.yaml, 'a: "1"', 'a: "2"']], upstream: [sub/Kptfile]}
h11: {upstream: [cm.yaml]}
h13: {upstream: [sub-extra/e.yaml]}
h15: {conflicts: 1}
h16: {upstream: [extra/x.yaml]}
i07:
  upstream: [cm.yaml]
  edits: [[Kptfile, "status:\n  conditions:\n    - type: Rendered\n      status: \"True\"\n      reason: RenderSuccess\n", ""]]
i11:
  upstream: [cm.yaml]
  edits: [[Kptfile, "sample package", "new text\npipeline:\n  mutators:\n    - image: registry.example.com/up:v1"]]
j02:
  upstream: [cm.yaml]
  edits: [[Kptfile, "description: mine", "description: mine\n  site: https://example.com"]]

Ingress/old/web: Accepted, ResolvedRefs, Programmed
Ingress/young/rest:
  conditions: Accepted, ResolvedRefs, Programmed False Unused
  findings:
    - >-
      warning PathConflict spec.defaultBackend: Ingress old/web has the default backend of any host and takes
      precedence, so this one gets no requests there
    - >-
      warning AllPathsTaken spec: this Ingress gets no requests, because older ones have all of its paths: old/web; it
      takes over as soon as they are free
Ingress/young/web:
  conditions: Accepted, ResolvedRefs, Programmed False Unused
  findings:
    - >-
      warning PathConflict spec.rules[0].http.paths[0]: Ingress old/web also has Prefix / of a.io and takes
      precedence, so this path gets no requests
    - >-
      warning AllPathsTaken spec: this Ingress gets no requests, because older ones have all of its paths: old/web; it
      takes over as soon as they are free

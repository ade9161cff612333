HTTPServer/default/web:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning ExporterUnusable spec.tracing.exporter.otlp.endpoint: Service ops/collector is in another namespace,
      which does not allow this; create a ReferenceGrant there from HTTPServer in default to Service, or use one in
      default
    - >-
      warning ExporterUnusable spec.tracing.exporter.jaeger.endpoint: `endpoint` is not usable, so no spans go there;
      write `host:port`, or an http or https URL without a user name

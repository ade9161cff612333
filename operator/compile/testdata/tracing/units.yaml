listener/default/*:80:
  from: HTTPServer/default/web
  port: 80
owner/HTTPServer/default/web:
  from: HTTPServer/default/web
  listener: listener/default/*:80
  rules: []
  tracing:
    collectors: [{protocol: zipkin, url: https://zipkin.test/, headers: {}, gzip: false, outside: true}]
    batchLimits: {maxQueueSize: 16384, maxExportBatchSize: 512, batchTimeout: 5000, exportTimeout: 30000}
    attributes: {team: shop}

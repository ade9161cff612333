// The fields of a sample's filter expression. Plain data, which the console's page also shows as help.

export const filterFields = {
  method: { type: 'text', example: 'method in (POST, PUT)' },
  host: { type: 'text', example: 'host == *.example.com' },
  path: { type: 'text', example: 'path == /api/*' },
  status: { type: 'status', example: 'status == 5xx' },
  duration: { type: 'duration', example: 'duration > 200ms' },
  client: { type: 'address', example: 'client == 10.0.0.0/8' },
  scheme: { type: 'text', example: 'scheme == https' },
  version: { type: 'text', example: 'version == 2' },
  pipeline: { type: 'text', example: 'pipeline contains shop' },
  server: { type: 'text', example: 'server == 10.0.0.7:*' },
  error: { type: 'text', example: 'error == UpstreamTimeout' },
  layer: { type: 'text', example: 'layer == upstream' },
  attempts: { type: 'count', example: 'attempts > 1' },
  bytesIn: { type: 'size', example: 'bytesIn > 1MiB' },
  bytesOut: { type: 'size', example: 'bytesOut == 0' },
  requestId: { type: 'text', example: 'requestId == 4f2a*' },
  traceId: { type: 'text', example: 'traceId != ""' },
  'header.NAME': { type: 'text', example: 'header.user-agent contains curl' },
} as const;

export type FilterField = keyof typeof filterFields;

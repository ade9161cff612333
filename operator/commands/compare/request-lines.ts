// Parses one request from a line of a list or an access log. Supports ingress-nginx's log and ours, as text or JSON.

import { domainToASCII } from 'node:url';

export interface LoggedRequest {
  readonly method: string;
  readonly target: string;
  /** `` if the line has none. */
  readonly host: string;
  /** `$proxy_upstream_name`, or ``. */
  readonly upstream: string;
  /** The client's address and the gateway's port, if the line has them. */
  readonly ip?: string | undefined;
  readonly port?: string | undefined;
}

type Parts = Readonly<Partial<Record<keyof LoggedRequest, string | undefined>>>;

const maxLineLength = 32_768;
const formats = [
  // A list: `[METHOD] [https://]host/path`.
  /^(?:(?<method>[A-Z]+|[Gg]et|[Hh]ead)\s+)?(?:(?:[Hh]ttps?|HTTPS?):\/\/)?(?<host>[\p{L}\w][\p{L}\p{M}\w.-]*(?::\d+)?)?(?<target>[/?#]\S*)?$/u,
  // Our text format.
  /(?: (?<ip>[\da-f.:]{2,45}))? (?<method>[A-Z]+) (?<target>\/\S*) HTTP\/[\d.]+ \d+\] \[[^\]]*\] \[(?<host>[^\s"]*) "/,
  // The combined format, and the fields that ingress-nginx appends.
  /"(?<method>[A-Z]+) (?<target>\/\S*) HTTP\/[\d.]+"(?: \d+ \d+ "[^"]*" "[^"]*" \d+ [\d.]+ \[(?<upstream>[\w.-]*)\])?/,
];

/** Parses a line that describes a request. Null for other lines, such as those of the controller itself. */
export function readRequestLine(line: string): LoggedRequest | null {
  if (line === '' || line.length > maxLineLength) return null;
  const parts = partsOf(line);
  if (parts === undefined) return null;
  const method = (parts.method ?? 'GET').toUpperCase();
  const target = (parts.target ?? '/').replace(/^(?=[?#])/, '/');
  const host = (parts.host ?? '').replace(/^[^:]*[^ -~][^:]*/, (name) => domainToASCII(name) || name);
  if (!/^[A-Z]+$/.test(method) || !target.startsWith('/') || !/^[\w.:[\]-]*$/.test(host)) return null;
  // Logs write other bytes as `\xC3`.
  return {
    method,
    target: target.replaceAll(/\\x([\da-f]{2})/gi, '%$1').replace(/#.*/, ''),
    host: host.toLowerCase(),
    upstream: parts.upstream ?? '',
    ip: parts.ip ?? /^[\da-f.:]+(?= - )/.exec(line)?.[0],
    port: parts.port,
  };
}

function partsOf(line: string): Parts | undefined {
  return fromJson(line) ?? formats.map((format) => format.exec(line)?.groups).find(Boolean);
}

function fromJson(line: string): Parts | undefined {
  if (!line.endsWith('}')) return undefined;
  let fields: ReadonlyMap<string, unknown>;
  try {
    // `kubectl logs` may prefix the line. JSON that starts with a brace can only be an object.
    fields = new Map(Object.entries(JSON.parse(line.slice(line.indexOf('{'))) as object));
  } catch {
    return undefined;
  }
  const first = (...names: string[]): string | undefined =>
    names
      .map((name) => fields.get(name))
      .filter((value) => typeof value === 'string')
      .find((value) => value !== '' && value !== '-');
  const [verb, whole] = first('request')?.split(' ') ?? [];
  const method = first('http.request.method', 'request_method', 'method') ?? verb;
  const path = whole ?? first('request_uri', 'url.path', 'path', 'uri');
  if (path === undefined || method === undefined) {
    // Docker and log collectors wrap the original line. A single wrapped word is a message, not a host.
    const wrapped = first('log', 'message', 'textPayload', 'line')?.trim() ?? '';
    return /HTTP\/|\}$/.test(wrapped) ? partsOf(wrapped) : undefined;
  }
  const query = first('url.query', 'request_query', 'args', 'query_string');
  return {
    method,
    target: query === undefined || path.includes('?') ? path : `${path}?${query}`,
    host: first('server.address', 'vhost', 'http_host', 'host'),
    upstream: first('proxy_upstream_name'),
    ip: first('client.address', 'remote_addr'),
    port: /"server[._]port": ?"?(\d+)/.exec(line)?.[1],
  };
}

// Hosts and ports as text. An IPv6 address has brackets wherever a port may follow it (RFC 3986 3.2.2).

export interface Address {
  readonly host: string;
  readonly port: number;
}

export function bracketed(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

export function unbracketed(host: string): string {
  return host.startsWith('[') && host.endsWith(']') ? host.slice(1, -1) : host;
}

export function joinHostPort(host: string, port: number | string): string {
  return `${bracketed(host)}:${port}`;
}

/** The text must end with a colon and a port. */
export function splitHostPort(text: string): Address {
  const colon = text.lastIndexOf(':');
  return { host: unbracketed(text.slice(0, colon)), port: Number(text.slice(colon + 1)) };
}

/** `usual` is the default port, used if the authority has none. */
export function serverOf(authority: string, usual: number): Address {
  const [, host = '', port = ''] = /^(.*?)(?::(\d*))?$/.exec(authority.toLowerCase()) ?? [];
  return { host: unbracketed(host), port: port === '' ? usual : Number(port) };
}

// The headers that tell an application of the mesh who has called it. Only the sidecar beside that application writes
// these headers. Every proxy removes any that a client has sent, because a proxy cannot know whether its upstream
// server would trust them.

import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

const addressHeader = 'X-Mesh-Client-Address';
const identityHeader = 'X-Mesh-Client-Id';
/** CGI and similar interfaces turn `-`, `_` and `.` into the same character, so all these spellings are removed. */
const anySpelling = /^x[-_.]mesh[-_.]client[-_.](?:address|id)$/i;

export function removeMeshCaller(headers: HeaderList): void {
  const { names } = headers;
  for (let index = 0; index < names.length;) {
    const name = names[index] as string;
    const mayMatch = name.length === identityHeader.length || name.length === addressHeader.length;
    if (mayMatch && anySpelling.test(name)) headers.delete(name.toLowerCase());
    else index++;
  }
}

/** A caller without a certificate of the mesh has no identity. */
export function writeMeshCaller(headers: HeaderList, { address, tls }: Peer): void {
  headers.append(addressHeader, address);
  if (tls?.meshId !== undefined) headers.append(identityHeader, tls.meshId);
}

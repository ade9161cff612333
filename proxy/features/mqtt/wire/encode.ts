// Encodes the broker's replies in the format of the client's protocol version.

import { generate, type IConnackPacket, writeToStream } from 'mqtt-packet';

import { code } from './codes.ts';
import type { Version } from './decode.ts';

// Otherwise the library keeps a Buffer for each of the 65,536 two-byte numbers.
writeToStream.cacheNumbers = false;

/** The return codes of MQTT 3. For any other error that version closes the connection without CONNACK. */
const returnCodes: Readonly<Record<number, number>> = {
  [code.unsupportedVersion]: 1,
  [code.invalidClientId]: 2,
  [code.serverUnavailable]: 3,
  [code.serverBusy]: 3,
  [code.quotaExceeded]: 3,
  [code.connectionRateExceeded]: 3,
  [code.badCredentials]: 4,
  [code.notAuthorized]: 5,
  [code.banned]: 5,
  [code.implementationSpecific]: 5,
};

export function encodeConnack(
  version: Version,
  sessionPresent: boolean,
  properties: NonNullable<IConnackPacket['properties']>,
): Buffer {
  if (version === 5)
    return generate({ cmd: 'connack', reasonCode: 0, sessionPresent, properties }, { protocolVersion: 5 });
  // MQTT 3.1 has no Session Present.
  return generate({ cmd: 'connack', returnCode: 0, sessionPresent: sessionPresent && version === 4 });
}

/** The last packet of a connection that the broker ends: CONNACK before the client is admitted, DISCONNECT after it. */
export function encodeFarewell(
  to: { readonly version: Version; readonly admitted: boolean; readonly maxPacketBytes: number },
  reasonCode: number,
  reasonString: string | undefined,
): Buffer | undefined {
  if (to.version !== 5) {
    const returnCode = to.admitted ? undefined : returnCodes[reasonCode];
    return returnCode === undefined ? undefined : generate({ cmd: 'connack', returnCode, sessionPresent: false });
  }
  const properties = reasonString === undefined ? {} : { reasonString };
  const bytes = generate(
    to.admitted
      ? { cmd: 'disconnect', reasonCode, properties }
      : { cmd: 'connack', reasonCode, sessionPresent: false, properties },
    { protocolVersion: 5 },
  );
  if (bytes.length <= to.maxPacketBytes) return bytes;
  return reasonString === undefined ? undefined : encodeFarewell(to, reasonCode, undefined);
}

export function encodeSuback(version: Version, messageId: number, codes: readonly number[]): Buffer {
  const granted = codes.map((each) => (version === 5 ? each : Math.min(each, code.unspecified)));
  return generate({ cmd: 'suback', messageId, granted }, { protocolVersion: version });
}

export function encodeUnsuback(version: Version, messageId: number, granted: number[]): Buffer {
  return generate({ cmd: 'unsuback', messageId, granted }, { protocolVersion: version });
}

// TLS to servers, for filters with pools. Compile moves these fields into the upstream units.

import { z } from 'zod';
import { base64Field, flag, list } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { isOn } from '#proxy/common/primitives/schema/dependency.ts';
import { type Mapping, mappingOf, mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';

export const mtlsSchema = z
  .strictObject({
    certBase64: sourced(base64Field('Client certificate as base64-encoded PEM.'), { secrets: true }).optional(),
    keyBase64: sourced(
      base64Field('Private key of the client certificate as base64-encoded PEM.').meta({ secret: true }),
    ).optional(),
    rootCertBase64: sourced(
      base64Field("CAs for server certificates as base64-encoded PEM. Default: the system's CAs.").meta({
        protects: true,
      }),
      { secrets: true },
    ).optional(),
    serverName: z
      .string()
      .max(253)
      .refine((name) => /^[A-Za-z0-9._-]+$/.test(name), { error: 'a host name' })
      .meta({
        description:
          'Name to request (SNI) and to expect in server certificates. Default: the name or address of each server.',
        protects: true,
      })
      .optional(),
    subjectAltNames: list(
      z
        .string()
        .max(2048)
        .refine((name) => /^(?:(?:\*\.)?[\w.-]+|[A-Za-z][A-Za-z0-9+.-]*:[!-~]+)$/.test(name), {
          error: 'a host name, or a URI such as `spiffe://cluster.local/ns/shop/sa/cart`',
        })
        .meta({ description: 'A host name or a URI.' }),
      64,
      'Server certificates must have one of these subject alternative names. `serverName` is then only used for SNI.',
    )
      .min(1)
      .meta({ protects: true })
      .optional(),
    insecureSkipVerify: flag('Disables the verification of server certificates.').default(false),
  })
  .meta({
    description:
      "TLS to `https` servers. Their certificates are verified, unless `insecureSkipVerify` is set. A file in Easegress's own format without `mtls` only verifies names outside the cluster.",
    protects: true,
  });

export function checkMtls(mtls: z.infer<typeof mtlsSchema> | undefined): [path: string, message: string][] {
  if (mtls?.subjectAltNames !== undefined && mtls.insecureSkipVerify)
    return [['mtls.insecureSkipVerify', '`subjectAltNames` needs verified certificates; remove `insecureSkipVerify`']];
  if (mtls === undefined || (mtls.certBase64 === undefined) === (mtls.keyBase64 === undefined)) return [];
  return [['mtls', 'only one of `certBase64` and `keyBase64` is set; set both']];
}

/** For `mtls` of a filter with `pools`. A Service, a registry or a health check may use TLS without saying so in a URL. */
export const needsTlsServer = {
  dependency({ mtls, pools, mirrorPool }: Mapping): string | null {
    const { certBase64, rootCertBase64, serverName } = mappingOf(mtls);
    const isPlain = ({ servers, service, serviceName, registries, standby, healthCheck }: Mapping): boolean =>
      isOn(servers) &&
      ![service, serviceName, registries, standby, healthCheck].some(isOn) &&
      mappingsIn(servers).every(({ url }) => !/^(?:https|wss):/.test(textOf(url)));
    return [certBase64, rootCertBase64, serverName].some(isOn) &&
      mappingsIn([pools, mirrorPool ?? []].flat()).every(isPlain)
      ? 'has no effect, because no server is called with TLS; begin their URLs with `https://`'
      : null;
  },
};

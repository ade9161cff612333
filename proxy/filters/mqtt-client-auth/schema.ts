import { z } from 'zod';
import { credentials, noDirection } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { checkOneLine } from '#proxy/toolkit/fields/header-schema.ts';

export const isSha256 = (hash: string): boolean => /^[\da-f]{64}$/i.test(hash);

const user = z.strictObject({
  username: requiredText('User name.'),
  saltedSha256Pass: sourced(
    requiredText('SHA-256 of the password followed by the salt, in hex.')
      .refine(isSha256, {
        error: 'a SHA-256 hash of 64 hex digits, as from `printf %s PASSWORDSALT | sha256sum`',
      })
      .meta({ secret: true }),
  ),
});

export const mqttClientAuthSchema = defineFilterSchema({
  kind: 'MQTTClientAuth',
  description: 'Refuses MQTT clients without a known password.',
  spec: z.strictObject({
    salt: sourced(text('Text that is appended to each password before it is hashed.').meta({ secret: true })).default(
      '',
    ),
    auth: list(user, 100_000, 'Users. A user with several entries may use any of these passwords.')
      .min(1)
      .meta({ protects: true }),
  }),
  results: ['AuthFail'],
  checkValue: (_, field, base64) =>
    field === 'salt' || isSha256(fileText(Buffer.from(base64, 'base64')).trim())
      ? checkOneLine(base64)
      : [['is not a SHA-256 hash; expected 64 hex digits']],
  role: 'guard',
  placement: () => ({ packetType: 'Connect' }),
  access: { salt: noDirection, auth: credentials },
  status: 'stable',
  untrusted: 'yes',
  forPackets: true,
  identifies: true,
  events: ['admitted', 'refused'],
});

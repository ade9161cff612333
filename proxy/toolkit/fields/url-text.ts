import { requiredText } from '#proxy/common/primitives/schema/fields.ts';

export function serverUrl(description: string) {
  return requiredText(description, 2048)
    .refine(isServerUrl, {
      error: 'a URL with `https://` or `http://` and without a password, such as `https://login.example/keys`',
    })
    .meta({ server: true });
}

export function isServerUrl(text: string): boolean {
  const url = URL.parse(text);
  return url !== null && /^https?:$/.test(url.protocol) && url.username === '' && url.password === '';
}

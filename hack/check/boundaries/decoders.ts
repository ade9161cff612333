// The files that may create a TextDecoder. The bytes of a file, a Secret or a ConfigMap become text in
// proxy/common/primitives/text/file-text.ts alone, so that all of them follow one rule. The other files here decode HTTP
// bodies, whose senders declare the charset.

export const textDecoders = [
  'proxy/common/primitives/text/file-text.ts',
  'proxy/features/functions/worker/cloud-events.ts',
  'proxy/features/functions/worker/web-classes.ts',
  'proxy/filters/header-to-json/json-body.ts',
  'proxy/filters/waf/charset.ts',
  'proxy/toolkit/template/http/decoded-body.ts',
];

export const valueDiagnostics = {
  PastedCharacter: {
    severity: 'warning',
    title: 'Typographic quote or space',
    cause:
      'A value is enclosed in typographic quotes, or starts or ends with a no-break space. Text copied from web pages often does.',
    remedy: 'Replace it with `"` or a plain space. If the characters are intended, put the whole value in `"`.',
  },
  SuspiciousValue: {
    severity: 'warning',
    title: 'Value is probably a mistake',
    cause: 'The object is accepted, but the value is ignored in whole or in part, or cannot have the intended effect.',
    remedy: 'Change the value as the message suggests.',
  },
} as const;

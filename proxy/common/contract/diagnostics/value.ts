export const valueDiagnostics = {
  PastedCharacter: {
    severity: 'warning',
    title: 'Typographic quote or space',
    cause:
      'A value is enclosed in typographic quotes, or starts or ends with a no-break space. Text copied from web pages often does.',
    remedy: 'Replace it with `"` or a plain space. If the characters are intended, put the whole value in `"`.',
  },
  RepeatedKey: {
    severity: 'warning',
    title: 'Label or annotation is repeated',
    cause:
      'A manifest has the same label or annotation twice, as charts often print. The last value counts, as with kubectl.',
    remedy: 'Remove the earlier entry, or the value of the chart that adds it.',
  },
  UnexpandedVariable: {
    severity: 'warning',
    title: 'Field cannot be checked',
    cause:
      'A command found a variable such as `${DOMAIN}` where that text is invalid. The gateway itself replaces no variables.',
    remedy: 'Fill the variables in, with `flux envsubst` or `envsubst`, and pipe the result into `-f -`.',
  },
  PlaceholderCredential: {
    severity: 'error',
    isTransient: true,
    title: 'Credential is a placeholder',
    cause:
      'A password or key that admits clients is only a placeholder, such as `${PASSWORD}`. The gateway replaces no variables, so anyone who has read the manifest would know the credential. The routes of the pipeline respond with 503.',
    remedy: 'Fill the variable in before the gateway reads it, or take the value from a Secret with `valueFrom`.',
  },
  SuspiciousValue: {
    severity: 'warning',
    title: 'Value is probably a mistake',
    cause: 'The object is accepted, but the value is ignored in whole or in part, or cannot have the intended effect.',
    remedy: 'Change the value as the message suggests.',
  },
  FieldWithoutEffect: {
    severity: 'warning',
    title: 'Field has no effect here',
    cause: 'The field needs another field, or another field takes precedence.',
    remedy: 'Change the field that the message names.',
  },
  UnsupportedSyntax: {
    severity: 'warning',
    title: 'Text is taken literally',
    cause: 'The field does not support this kind of template, variable or wildcard.',
    remedy: 'Use the syntax or field that the message names.',
  },
  PipelineOutdated: {
    severity: 'error',
    isTransient: true,
    title: 'Changed route waits for a Pipeline',
    cause:
      'The newest version of a Pipeline or GlobalFilter cannot be built, or its Rego policy is still being compiled. Its previous version may lack a protection on which the change of the route relies, so it only serves unchanged routes.',
    remedy: 'Correct the object that the message names. The route then opens by itself.',
  },
  InputUnread: {
    severity: 'error',
    isTransient: true,
    title: 'Operator cannot read an input',
    cause:
      'The API server refuses or fails reads of a Secret, a ConfigMap or a kind of policy, and the route is new or has changed, or a proxy has no version of it to keep.',
    remedy: "Remove the cause that the operator's log names. The route then opens by itself.",
  },
} as const;

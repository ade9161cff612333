// CEL rules, by which the API server itself checks how fields of an object fit together. Each rule repeats a check of
// compile and of the webhook, so that users without the webhook get the error at once as well. Rules are not used below
// `rules[].paths`, where they would exceed the API server's cost limit.

export interface CelRule {
  readonly rule: string;
  readonly message: string;
}

/** For `.meta()` of an object schema. */
export function celRules(...rules: readonly CelRule[]) {
  return { 'x-kubernetes-validations': rules };
}

/** CEL expressions for "this field is set", by type of field. */
const isSet = {
  text: (field: string) => `(has(self.${field}) && self.${field} != '')`,
  many: (field: string) => `(has(self.${field}) && size(self.${field}) > 0)`,
  object: (field: string) => `has(self.${field})`,
};

/** Two fields that only work together. */
export function together(form: keyof typeof isSet, a: string, b: string): CelRule {
  return {
    rule: `${isSet[form](a)} == ${isSet[form](b)}`,
    message: `only one of \`${a}\` and \`${b}\` is set; set both`,
  };
}

/** For a field that restricts clients and therefore requires TLS. */
export function withTls(form: keyof typeof isSet, field: string): CelRule {
  return {
    rule: `!${isSet[form](field)} || (has(self.https) && self.https)`,
    message: `\`${field}\` requires TLS; set \`https: true\``,
  };
}

/** Server certificates may stay in an object that sets `https: false`. */
export function withHttps(form: keyof typeof isSet, field: string): CelRule {
  return {
    rule: `!${isSet[form](field)} || has(self.https)`,
    message: `\`${field}\` requires TLS; set \`https: true\``,
  };
}

// `headers`: each header that is listed must have an accepted value.

import type { FilterScope, PipelineRequest } from '#proxy/pipeline/filter.ts';
import { type Check, Refusal } from './refusals.ts';
import type { ValidatorSpec } from './schema.ts';
import { compileValues, type ValueTest } from './values.ts';

export class HeaderCheck implements Check {
  private readonly rules: readonly { readonly name: string; readonly test: ValueTest; readonly refusal: Refusal }[];

  constructor(headers: NonNullable<ValidatorSpec['headers']>, scope: FilterScope) {
    this.rules = Object.entries(headers).map(([name, values]) => ({
      name: name.toLowerCase(),
      test: compileValues(values),
      refusal: new Refusal(scope, 400, `header ${name} has no accepted value`),
    }));
  }

  check({ headers }: PipelineRequest): Refusal | null {
    const missed = this.rules.find(({ name, test }) => !headers.getAll(name).some((value) => test(textOf(value))));
    return missed === undefined ? null : missed.refusal;
  }
}

/** Header values have one character per byte, and are usually meant as UTF-8. */
function textOf(value: string): string {
  return /[\x80-\xff]/.test(value) ? Buffer.from(value, 'latin1').toString() : value;
}

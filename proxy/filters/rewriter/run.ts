// One request in a Rewriter, with the changes that wait for the end of the filter or for the response.

import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import type { RequestEdit, ResponseEdit } from './headers.ts';

export class Run {
  readonly variables: Variables;
  readonly random: { random(): number };
  private requestEdits: RequestEdit[] | null = null;
  private responseEdits: ResponseEdit[] | null = null;

  constructor(variables: Variables, random: { random(): number }) {
    this.variables = variables;
    this.random = random;
  }

  editRequest(edit: RequestEdit): void {
    (this.requestEdits ??= []).push(edit);
  }

  editResponse(edit: ResponseEdit): void {
    (this.responseEdits ??= []).push(edit);
  }

  finish(): void {
    const { variables, requestEdits, responseEdits } = this;
    if (requestEdits !== null) {
      // All values are evaluated first, so that a header can be copied and removed in any order.
      const values = requestEdits.map(({ value }) => value(variables));
      for (let i = 0; i < values.length; i++) requestEdits[i]?.apply(variables.request, values[i] ?? '');
    }
    if (responseEdits === null) return;
    variables.ctx.onResponse((response: PipelineResponse) => {
      variables.response = response;
      beginEffort();
      for (const edit of responseEdits) edit(response, variables);
    });
  }
}

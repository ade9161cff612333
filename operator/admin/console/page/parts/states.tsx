import type { StateRow } from '#operator/admin/console/api.ts';
import { clock } from '../format.ts';
import { Badge, Prose } from './basics.tsx';

export function StateList({ states }: { readonly states: readonly StateRow[] }) {
  return (
    <ul class="list states">
      {states.map(({ subject, pool, state, degraded, reason, until, where }) => (
        <li>
          <p class="row">
            <strong class="sentence">{pool === '' ? subject : `${subject} of pool ${pool}`}</strong>
            <Badge tone={degraded ? 'warning' : 'idle'}>
              {until === null ? state : `${state} until ${clock(until)}`}
            </Badge>
            {where !== '' && <span class="muted">on {where}</span>}
          </p>
          <p class="muted sentence">
            <Prose text={reason} />
          </p>
        </li>
      ))}
    </ul>
  );
}

// Failing servers, open circuit breakers and the like, on the start page.

import { plural } from '../format.ts';
import { useRead } from '../state/use-read.ts';
import { Notice, ObjectLink, Prose } from './basics.tsx';

export function Troubles() {
  const { rows = [], total = 0 } = useRead('/api/troubles', {}, 3000).value ?? {};
  if (total === 0) return null;
  return (
    <Notice tone="warning">
      {rows.map(({ text, object }) => (
        <div>
          <Prose text={text} />. {object !== null && <ObjectLink object={object} />}
        </div>
      ))}
      {total > rows.length && `${plural(total - rows.length, 'more state is', 'more states are')} not shown.`}
    </Notice>
  );
}

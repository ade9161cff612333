import type { ComponentChildren } from 'preact';
import { Scroller } from './basics.tsx';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `number` is aligned to the right, and `narrow` is as wide as its content. */
  readonly shape?: 'number' | 'narrow';
  /** On a narrow screen, the column is left out, or gets a line of its own below the others. */
  readonly phone?: 'hidden' | 'below';
}

export function Table<Row>(props: {
  readonly title: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  /** Lets a row keep the focus when others appear before it. */
  readonly keyOf: (row: Row) => string;
}) {
  return (
    <Scroller title={props.title}>
      <table>
        <thead>
          <tr>
            {props.columns.map(({ title, shape, phone }) => (
              <th scope="col" class={shape} data-phone={phone}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.rows.map((row) => (
            <tr key={props.keyOf(row)}>
              {props.columns.map(({ cell, shape, phone }) => (
                <td class={shape} data-phone={phone}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}

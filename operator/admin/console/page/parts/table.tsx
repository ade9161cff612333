import { Fragment, type ComponentChildren } from 'preact';
import { Prose, Scroller } from './basics.tsx';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** `number` is aligned to the right, and `narrow` is as wide as its content. */
  readonly shape?: 'number' | 'narrow';
  /**
   * On a narrow screen, `hidden` leaves the column out, and `below` moves its cells to a separate line. A table with a
   * `below` column then has no header row, so each number is shown with the title of its column.
   */
  readonly phone?: 'hidden' | 'below';
}

export function Table<Row>(props: {
  readonly title: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  /** Lets a row keep the focus when others appear before it. */
  readonly keyOf: (row: Row) => string;
  /** Returns a note that is shown below the row, across all columns. An empty string means that the row has no note. */
  readonly noteOf?: (row: Row) => string;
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
            <Fragment key={props.keyOf(row)}>
              <tr>
                {props.columns.map(({ title, cell, shape, phone }) => (
                  <td class={shape} data-phone={phone} data-title={title}>
                    {cell(row)}
                  </td>
                ))}
              </tr>
              {(props.noteOf?.(row) ?? '') !== '' && (
                <tr class="note">
                  <td colSpan={props.columns.length}>
                    <Prose text={props.noteOf?.(row) ?? ''} />
                  </td>
                </tr>
              )}
            </Fragment>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}

import { describe, expect, it } from 'vitest';
import { HeaderList } from './headers.ts';

describe('fields that a parser has validated', () => {
  const checkedHeaders = (): HeaderList => {
    const list = HeaderList.of(['A', '1'], ['B', '2'], ['C', '3']);
    list.checked = 3;
    return list;
  };

  it('stay validated in a copy, and when other fields are appended', () => {
    const list = checkedHeaders();
    list.append('D', '4');
    expect([list.checked, list.clone().checked]).toEqual([3, 3]);
  });

  it('include an appended valid field only if it directly follows them', () => {
    const list = checkedHeaders();
    list.appendValid('D', '4');
    expect(list.checked).toBe(4);
    list.append('E', 'x\r\ny');
    list.appendValid('F', '6');
    expect([list.checked, list.length]).toEqual([4, 6]);
  });

  it('do not include a value that is set among them', () => {
    const list = checkedHeaders();
    list.set('B', 'x\r\ny');
    expect(list.checked).toBe(1);
    const other = checkedHeaders();
    other.set('D', '4');
    expect(other.checked).toBe(3);
  });

  it('do not include a field that moves up into their positions', () => {
    const list = checkedHeaders();
    list.append('D', 'x\r\ny');
    list.delete('b');
    expect(list.checked).toBe(1);
  });

  it('are unaffected by deleting a field that does not exist', () => {
    const list = checkedHeaders();
    list.delete('d');
    expect(list.checked).toBe(3);
  });
});

// Values captured by a path pattern. There are few, so lookups are linear.

export class Captures {
  readonly names: readonly string[];
  readonly values: readonly string[];

  constructor(names: readonly string[], values: readonly string[]) {
    this.names = names;
    this.values = values;
  }

  get(name: string): string | undefined {
    return this.values[this.names.indexOf(name)];
  }
}

export interface NginxOptions {
  /** The classes of ingress-nginx whose Ingresses are served too, separated by commas; `` for none. */
  readonly className: string;
  /** Ingresses without a class belong to that class. */
  readonly classless: boolean;
  readonly snippets: boolean;
  /** The annotations of ModSecurity become a WAF. */
  readonly waf?: boolean;
  /** Options of the controller's ConfigMap. They only apply to Ingresses of `className`. */
  readonly config: Readonly<Record<string, string>>;
}

/** Options whose value is `namespace/name` of a ConfigMap. */
export const configMapOptions: readonly string[] = ['add-headers', 'proxy-set-headers'];

export const noNginxClass: NginxOptions = { className: '', classless: false, snippets: false, config: {} };

/** `configured`: the class in the field, else in the deprecated annotation. */
export function isNginxClass({ className, classless }: NginxOptions, configured: string | null): boolean {
  return className !== '' && (configured === null ? classless : className.split(',').includes(configured));
}

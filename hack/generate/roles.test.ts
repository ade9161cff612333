import { describe, expect, it } from 'vitest';
import { rolesTemplate } from './roles.ts';

/** Returns the text of one named template. */
function template(name: string): string {
  const text = rolesTemplate();
  const start = text.indexOf(`{{- define "easegress.${name}" -}}`);
  return text.slice(start, text.indexOf('\n{{- define', start + 1));
}

describe('the template of roles', () => {
  it('restricts rules to objects of the release where the table does', () => {
    const fullname = '{{ include "easegress.fullname" . }}';
    const names = ['ca', 'tickets', 'default-certificate'].map((name) => `'${fullname}-${name}'`);
    expect(template('access.own')).toContain(`resourceNames: [${names.join(', ')}]`);
    expect(template('access.cluster')).toContain(`resourceNames: ['{{ include "easegress.webhookName" . }}']`);
    expect(template('access.watched')).not.toContain('resourceNames');
  });

  it('grants the permissions of a feature only if it is enabled', () => {
    const [before = '', within = ''] = template('access.cluster').split('{{- if include "easegress.webhook" . }}');
    expect(before).not.toContain('validatingwebhookconfigurations');
    expect(within).toContain('validatingwebhookconfigurations');
  });

  it('states for each rule what breaks without it', () => {
    const text = rolesTemplate();
    expect(text.match(/^# Without this rule, /gm)?.length).toBe(text.match(/^ {2}verbs: /gm)?.length);
  });
});

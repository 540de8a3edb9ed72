// A button for an act. Who may not do it sees it all the same, and which role it takes.
import type { ComponentChildren } from 'preact';

import { may, type Role } from '../access/session.ts';
import { texts } from '../base/texts.ts';

const t = texts({ en: { needs: 'requires the {role} role' }, ru: { needs: 'нужна роль {role}' } });

/** `byRule`: a rule allows it, whatever the role. */
export function ActButton(props: { needs: Role; byRule?: boolean; onClick: () => void; children: ComponentChildren; disabled?: boolean; danger?: boolean }) {
  const allowed = may(props.needs) || props.byRule;
  return (
    <span class="act">
      <button type="button" class={props.danger ? 'danger' : ''} disabled={!allowed || props.disabled} onClick={props.onClick}>
        {props.children}
      </button>
      {!allowed && <small class="mute">{t('needs', { role: props.needs })}</small>}
    </span>
  );
}

// The cluster's title, such as "production", and its accent colour.
import { effect, signal } from '@preact/signals';

import { ApiError, get } from '../api/api.ts';
import { isColour, textColourOn } from './contrast.ts';
import { forgetAtLogout, poll } from './live.ts';

const titleInterval = 5000;

export const clusterTitle = signal('');
export const clusterColour = signal('');
forgetAtLogout(clusterTitle, clusterColour);

poll(titleInterval, async () => {
  const { title = '', color = '' } = await get<{ title?: string; color?: string }>('/cluster/title').catch((error: unknown) => {
    if (error instanceof ApiError && error.problem.status === 404) return { title: '', color: '' }; // an earlier release
    throw error;
  });
  clusterTitle.value = title;
  clusterColour.value = isColour(color) ? color : '';
});

// An empty value removes the property.
effect(() => {
  const { style } = document.documentElement;
  style.setProperty('--cluster', clusterColour.value);
  style.setProperty('--on-cluster', clusterColour.value && textColourOn(clusterColour.value));
});

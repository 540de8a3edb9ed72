// Says which cluster a page or a question is about, if the cluster has a title.
import { clusterTitle } from '../cluster/cluster_title.ts';

export function ClusterTitle() {
  const title = clusterTitle.value;
  return title ? <bdi class="cluster-title" title={title}>{title}</bdi> : null;
}

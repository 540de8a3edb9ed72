// The protocol level that a node announces, so that others use only what it understands. docs/protocol/gossip.md lists
// what each level has added. Every level that code compares with is declared here, under the first release that has it.
#pragma once

#include <p2p/value.hpp>

namespace p2p {

inline constexpr int protocol_level = 18;  ///< of this build

// Releases 1.0.0 and 1.1.0 announce no level, which counts as 1.

// Release 1.2.0
inline constexpr int canary_level = 2;           ///< canary deployments, and private file modes in packages
inline constexpr int deploy_dry_run_level = 2;   ///< `dry_run` of a deployment
inline constexpr int output_chunks_level = 2;    ///< the output of jobs as bytes instead of lines
inline constexpr int selector_ranges_level = 2;  ///< ranges and host names in selectors
inline constexpr int job_env_level = 3;          ///< `env` of start_command
inline constexpr int channels_level = 4;
inline constexpr int detached_jobs_level = 4;  ///< `user`, `input` and `reboot` of start_command
inline constexpr int exec_level = 5;           ///< channels of the kind `exec`
inline constexpr int facts_level = 5;
inline constexpr int labels_level = 5;
inline constexpr int rules_level = 5;
inline constexpr int standby_level = 6;
inline constexpr int etcd_level = 7;
inline constexpr int ca_rotation_level = 7;
inline constexpr int hubs_level = 8;
inline constexpr int upgrade_level = 8;  ///< the package has the upgrade program

// Release 1.3.0
inline constexpr int fact_replicas_level = 9;   ///< all coordinators keep the facts
inline constexpr int health_level = 9;          ///< `interchangeable` and [health] in service.toml
inline constexpr int job_credential_level = 9;  ///< `credential` of start_command
inline constexpr int job_planning_level = 9;    ///< the node plans jobs, and has jobs for units
inline constexpr int same_nodes_level = 9;      ///< `same_nodes` of a deployment
inline constexpr int await_start_level = 10;    ///< `await_start` of read_command
inline constexpr int config_set_level = 10;
inline constexpr int coordinator_tables_level = 10;  ///< tables that only coordinators have
inline constexpr int patch_level = 10;               ///< patches, and a machine's checks before a restart
inline constexpr int placement_level = 10;           ///< a number of copies, stores, leases and events
inline constexpr int runbooks_level = 10;
inline constexpr int runbook_rules_level = 10;   ///< rules for runbooks, and rules that expire
inline constexpr int settings_check_level = 10;  ///< coordinators check service.toml for newer keys
inline constexpr int vars_level = 10;

// Release 1.4.0
inline constexpr int extended_receivers_level = 11;  ///< see NotifyReceiver::is_extended
inline constexpr int lineage_level = 11;             ///< tables and stores carry a Lineage, and are merged
inline constexpr int readiness_level = 11;           ///< nodes report ready copies, and ask before a drain
inline constexpr int relay_level = 11;               ///< coordinators pass requests on to the writer
inline constexpr int accounts_level = 12;            ///< services under their own accounts
inline constexpr int programs_level = 13;            ///< [program] and endpoints
inline constexpr int databases_level = 14;           ///< state format 5: large stores and short leases
inline constexpr int extended_runbooks_level = 15;   ///< see Runbook::extended_part
inline constexpr int forwarded_dry_run_level = 15;   ///< a writer notices `dry_run` despite %-escapes
inline constexpr int grants_level = 15;              ///< services can start runbooks
inline constexpr int nodejs_level = 15;              ///< [nodejs] in service.toml
inline constexpr int var_reload_level = 15;          ///< `reload` of a variable
inline constexpr int var_types_level = 15;           ///< types in `vars` of service.toml
inline constexpr int teams_level = 16;               ///< single sign-on, groups and the rules of auditors

// Release 1.5.0
inline constexpr int batch_routes_level = 17;        ///< the routes of /batch
inline constexpr int data_archive_level = 17;        ///< `service backup` and `service restore`
inline constexpr int data_reports_level = 17;        ///< copies report whether they have data
inline constexpr int in_service_level = 17;          ///< `--in` of commands, shells and runbooks
inline constexpr int service_journal_level = 17;     ///< the journal can be read by service
inline constexpr int release_command_level = 17;     ///< program.release in service.toml
inline constexpr int stateful_level = 17;            ///< `stateful` in service.toml
inline constexpr int late_calls_level = 17;          ///< promote_late_calls and start = "debug"
inline constexpr int rollback_batch_level = 17;      ///< `batch` and `max_failures` of a rollback
inline constexpr int unhealthy_restarts_level = 17;  ///< restart.if_unhealthy_for
inline constexpr int owners_level = 17;              ///< the rules `own:` and `review`
inline constexpr int var_move_level = 17;            ///< `move` and `from` of POST /vars

// Release 2.0.0
inline constexpr int safe_defaults_level = 18;  ///< all that this release adds

/// The level of the node with this row of /cluster/nodes. Nodes that announce none have level 1.
[[nodiscard]] inline std::int64_t protocol_level_of(const Value& row) {
  const Value& level = row["metadata"]["protocol_level"];
  return level.kind() == Value::Kind::integer ? level.as_int() : 1;
}

}  // namespace p2p

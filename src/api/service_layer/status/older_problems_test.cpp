#include "service_layer/status/older_problems.hpp"

#include <gtest/gtest.h>

#include "model/problems/problem_table.hpp"

namespace p2p {
namespace {

// Release 1.3.0 reads our rows as we read its rows.
TEST(OlderProblems, the_text_of_a_code_gives_the_identity_that_it_declares) {
  std::size_t compared = 0;
  for (const ProblemType& type : problem_types()) {
    if (const std::string_view text = type.text; !text.contains(' ') || *type.kind == '\0') continue;
    const bool starts_with_number =
        type.code == ProblemCode::votes_missing || type.code == ProblemCode::more_units_failed;
    const bool is_of_service =
        std::string_view(type.text).contains("{1}") && !std::string_view(type.text).contains("{0}");
    const FeatureProblem problem =
        make_problem(type.code, {starts_with_number ? "2" : "shop", "3", "c", "d", "e"});
    const ProblemRow row = is_of_service || type.code == ProblemCode::service_restarting
                               ? ProblemRow::of_service(problem)
                               : ProblemRow::of(problem);
    const ProblemIdentity older = older_identity(row, type.is_warning);
    EXPECT_EQ(older.subject, problem.id.subject) << type.name;
    EXPECT_EQ(older.scope.machine, problem.id.scope.machine) << type.name;
    EXPECT_EQ(older.caused_by, problem.id.caused_by) << type.name;
    if (older == problem.id) ++compared;
  }
  EXPECT_GE(compared, 40U);
}

TEST(OlderProblems, the_kinds_subjects_and_scopes_of_release_1_3_0_are_unchanged) {
  using enum ProblemCode;
  // clang-format off
  const std::pair<ProblemCode, const char*> released[]{
      {node_missing, "missing|machine|"},
      {node_silent, "silent|machine|"},
      {node_degraded, "degraded|machine|"},
      {node_starting, "starting|machine|"},
      {node_draining, "draining|machine|"},
      {node_unreachable, "network|machine|A"},
      {no_coordinator, "contact|cluster|"},
      {contact_lost, "contact|cluster|"},
      {releases_differ, "versions|cluster|"},
      {not_started_at_boot, "boot|machine|A"},
      {config_refused, "config|machine|the configuration was refused"},
      {config_restored, "config|machine|A"},
      {unit_failed, "unit|machine|unit A has failed"},
      {more_units_failed, "unit|machine|units have failed in total"},
      {package_unconfigured, "package|machine|package A is not configured"},
      {more_packages_unconfigured, "package|machine|further packages are not configured"},
      {disk_full, "disk|machine|disk A is full"},
      {inodes_full, "inodes|machine|disk A has used of its inodes"},
      {audit_unwritable, "audit|machine|"},
      {facts_not_saved, "facts|machine|the facts of machines cannot be saved"},
      {history_not_saved, "history|machine|the history cannot be saved"},
      {inventory_not_saved, "inventory|machine|the inventory cannot be saved"},
      {service_not_running, "service|machine|"},
      {service_waiting, "service|machine|"},
      {service_update_failed, "service|machine|"},
      {service_impaired, "service|machine|"},
      {service_unhealthy, "health|machine|"},
      {health_warning, "health|machine|B"},
      {service_restarting, "restarts|machine|it has failed and was restarted several times"},
      {timer_failing, "timer|machine|the timer B has failed at least three times in a row"},
      {method_failing, "method|machine|the method B has failed at least half of its calls in the last minute"},
      {copy_avoided, "method|machine|the method B keeps failing"},
      {service_versions_differ, "versions|cluster|"},
      {services_folder_invalid, "folder|machine|A"},
      {deployed_files_edited, "folder|machine|A"},
      {deployments_not_saved, "folder|machine|A"},
      {service_runs_nowhere, "deployment|cluster|it is deployed"},
      {placement_forbidden, "deployment|cluster|service A"},
      {copies_missing, "deployment|cluster|A"},
      {store_damaged, "store|cluster|the store of A"},
      {store_needs_upgrade, "store|cluster|the stores of services refuse writes"},
      {store_unreachable, "store|cluster|A on B"},
      {store_failing, "store|cluster|A"},
      {variable_change_waiting, "variable|cluster|a change of variables waits"},
      {variables_not_saved, "variable|cluster|its variables are in use"},
      {variable_change_lost, "variable|cluster|the coordinator has lost a change of the variable A"},
      {variable_not_applied, "variable|machine|service A still uses version of C"},
      {secret_for_unknown_machine, "variable|cluster|a new machine named A would receive a secret"},
      {schedules_not_saved, "schedule|cluster|the schedules cannot be saved"},
      {schedule_blocked, "schedule|cluster|the schedule of A"},
      {scheduled_run_failed, "scheduled_run|cluster|the last run of A"},
      {receiver_failing, "notify|cluster|receiver A"},
      {notifications_not_saved, "notify|machine|the queue of notifications is only in memory"},
      {no_majority, "coordinators|cluster|this node reaches no majority of the coordinators"},
      {votes_missing, "coordinators|cluster|only of coordinators vote"},
      {standby_missing, "coordinators|cluster|the standby coordinator A is off or unreachable"},
      {writer_missing, "coordinators|cluster|the writer A is off or unreachable"},
      {coordinator_removed, "coordinators|cluster|this node is no longer a coordinator of the cluster"},
      {etcd_awaited, "coordinators|cluster|the coordinators wait"},
      {etcd_failing, "coordinators|machine|A"},
      {change_not_applied, "coordinators|cluster|a change that the coordinators have committed"},
      {writer_rejected, "coordinators|cluster|A"},
      {audit_not_copied, "coordinators|machine|the audit records of A cannot be copied to this node"},
      {access_unchecked, "access|cluster|the access table is unchecked"},
      {access_diverged, "access|cluster|the access tables have diverged between nodes"},
      {access_merged, "access|cluster|the nodes' lists of users and revocations had diverged"},
      {access_not_saved, "access|machine|the access table"},
      {ca_not_saved, "access|cluster|this node cannot save the cluster's new CA"},
      {ca_key_missing, "access|cluster|this coordinator lacks the key of the new CA"},
      {ca_rotation_unfinished, "access|cluster|the CA is being replaced"},
      {inventory_full, "inventory|machine|the inventory is full"},
      {hub_not_listening, "hubs|machine|the hub does not listen"},
      {tunnel_down, "hubs|machine|no tunnel to the hub A"},
      {no_hub_left, "hubs|cluster|the cluster has no hub"},
      {table_damaged, "|cluster|A"},
      {table_needs_upgrade, "|cluster|A"},
      {row_skipped, "|cluster|A"}};
  // clang-format on
  for (const auto& [code, expected] : released) {
    const ProblemIdentity id = make_problem(code, {"A", "B", "C"}).id;
    EXPECT_EQ(id.kind + (id.scope.machine ? "|machine|" : "|cluster|") + id.subject, expected);
  }
}

TEST(OlderProblems, names_are_shortened_in_a_subject_as_in_release_1_3_0_but_not_in_the_scope) {
  const ProblemIdentity tunnel = make_problem(ProblemCode::tunnel_down, {"101", "refused"}).id;
  EXPECT_EQ(tunnel.subject, "no tunnel to the hub");
  EXPECT_EQ(tunnel.scope.hub, "101");
  EXPECT_EQ(make_problem(ProblemCode::disk_full, {"/media/usb (old)", "91"}).id.subject, "disk /media/usb");
}

}  // namespace
}  // namespace p2p

#include "vars/var_rollout.hpp"

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "vars/machine_vars.hpp"
#include "vars/var_request.hpp"

namespace p2p {
namespace {

struct VarWorld {
  VarTable table;
  VarRequest::Cluster cluster;

  explicit VarWorld(int count = 2) {
    for (int i = 0; i < count; ++i) {
      cluster.machines.push_back({(i < 10 ? "web-" : "www-") + std::to_string(i), {{"env", "prod"}}});
      cluster.reports.emplace(cluster.machines.back().id, VarReport{.uses = {{"shop", "KEY"}}});
    }
  }
  Result<VarRemarks> set(const std::string& value, const char* options, bool is_secret = false) {
    const auto request = from_request<VarRequest>(Value::from_json(options).set(
        "set", Value::array({{{"name", "KEY"}, {"value", value}, {"secret", is_secret}}})));
    ++table.version;
    return request ? request->plan(table, cluster) : fail(request.error());
  }
  [[nodiscard]] std::string value_on(const RuleMachine& machine) const {
    const VarEntries own = table.entries_on(machine);
    const auto chosen = choose_var(own, machine.id, "KEY", {});
    return chosen ? (*chosen)->value : std::string(errc_name(chosen.error().code()));
  }
};

TEST(Vars, a_name_beats_labels_and_globs_which_beat_the_star_and_equal_ranks_are_an_error) {
  VarWorld world;
  const RuleMachine machine = world.cluster.machines[0];
  EXPECT_EQ(world.value_on(machine), "not_found");
  for (const auto& [expected, selection] : {std::pair("all", R"({"nodes": ["*"]})"),
                                            {"label", R"({"labels": ["env=prod"]})"},
                                            {"conflict", R"({"nodes": ["web-*"]})"},
                                            {"own", R"({"nodes": ["web-0"]})"}}) {
    ASSERT_TRUE(world.set(expected == std::string("conflict") ? "glob" : expected, selection));
    EXPECT_EQ(world.value_on(machine), expected);
  }
  for (VarEntry& entry : world.table.entries) entry.services = {"shop"};
  std::string sent;
  for (const VarEntry& entry : vars_for_services(world.table.entries_on(machine), machine.id))
    sent += entry.value;
  EXPECT_EQ(sent, "own");
}

TEST(Vars, a_program_gets_its_time_to_stop_even_if_a_report_is_missed) {
  VarWorld world(1);
  ASSERT_TRUE(world.set("new", R"({"nodes": ["web-0"], "for": ["shop"], "healthy_for_ms": 0})"));
  VarRollout rollout;
  const auto has_failed_after = [&](int seconds, std::chrono::seconds extra_time) {
    const auto look = [&](const std::string&) {
      return VarProgress{.instance = "1", .may_read = true, .extra_time = extra_time};
    };
    (void)rollout.advance(world.table, look, Instant() + std::chrono::seconds(seconds));
    return !world.table.changes.back().error.empty();
  };
  for (const int seconds : {0, 1, 200}) EXPECT_FALSE(has_failed_after(seconds, std::chrono::seconds(300)));
  EXPECT_FALSE(has_failed_after(400, {}));
  EXPECT_TRUE(has_failed_after(421, {}));
}

TEST(Vars, a_secret_needs_text_and_known_names_and_stays_a_secret) {
  VarWorld world;
  const char* const own = R"({"nodes": ["web-0"]})";
  ASSERT_TRUE(world.set("hunter2", own, true));
  EXPECT_FALSE(world.set("plain", own));
  for (const std::string& value :
       {std::string(), std::string("a\0b", 3), std::string("\xff"), std::string(65537, 'x')})
    EXPECT_FALSE(world.set(value, own, true));
  for (const char* selection :
       {R"({"nodes": ["web-*"]})", R"({"nodes": ["web-9"]})", "{}", R"({"tags": ["a=b"]})"})
    EXPECT_FALSE(world.set("hunter3", selection, true));
  EXPECT_EQ(world.value_on(world.cluster.machines[0]), "hunter2");
  EXPECT_FALSE((to_response(world.table.entries[0]).to_json() + to_response(world.table.changes[0]).to_json())
                   .contains("hunter"));
}

TEST(Vars, a_value_for_another_service_does_not_replace_that_of_the_first) {
  VarWorld world(0);
  ASSERT_TRUE(world.set("one", R"({"nodes": ["*"], "for": ["shop"], "force": true})"));
  EXPECT_FALSE(world.set("two", R"({"nodes": ["*"], "for": ["billing"]})"));
  EXPECT_EQ(world.table.entries[0].value, "one");
  EXPECT_TRUE(world.set("two", R"({"nodes": ["*"], "for": ["billing"], "force": true})"));
  EXPECT_TRUE(world.set("both", R"({"nodes": ["*"], "for": ["billing", "shop"]})"));
}

TEST(Vars, overwriting_the_secret_of_a_service_that_for_omits_is_a_risk_even_with_force) {
  VarWorld world(0);
  ASSERT_TRUE(world.set("hunter1", R"({"nodes": ["*"], "for": ["blog", "shop"], "force": true})", true));
  for (const std::string more :
       {R"("force": true)", R"("replace_for": true)", R"("accept": ["data:OTHER", "outage"])"}) {
    const auto refused =
        world.set("hunter2", (R"({"nodes": ["*"], "for": ["shop"], )" + more + '}').c_str(), true);
    ASSERT_FALSE(refused) << more;
    EXPECT_EQ(refused_risks(refused.error()).at(0).name(), "data:KEY");
  }
  EXPECT_EQ(world.table.entries[0].value, "hunter1");
  EXPECT_TRUE(world.set("hunter3", R"({"nodes": ["*"], "force": true})", true));
  EXPECT_TRUE(
      world.set("hunter4", R"({"nodes": ["*"], "for": ["blog", "mail", "shop"], "force": true})", true));
  EXPECT_TRUE(world.set("hunter5", R"({"nodes": ["*"], "for": ["mail"], "accept": ["data:KEY"]})", true));
}

TEST(Vars, a_value_that_does_not_fit_a_reader_is_refused_unless_another_entry_hides_it) {
  VarWorld world(1);
  world.cluster.reports.at("web-0")->uses[0].type = "boolean";
  const char* const all = R"({"nodes": ["*"], "for": ["shop"], "force": true})";
  EXPECT_EQ(world.set("maybe", all).error().code(), Errc::invalid_params);
  ASSERT_TRUE(world.set("no", R"({"nodes": ["web-0"], "for": ["shop"]})"));
  world.table.decide({});
  world.table.changes.clear();
  ASSERT_TRUE(world.set("maybe", all));
  world.table.changes.clear();
  const auto removal =
      from_request<VarRequest>(Value::from_json(R"({"nodes": ["web-0"], "remove": ["KEY"]})"));
  EXPECT_EQ(removal->plan(world.table, world.cluster).error().code(), Errc::invalid_params);
}

TEST(Vars, a_machine_of_release_1_5_0_is_told_to_reload_a_service_without_config_changed) {
  for (const bool is_untried : {false, true}) {
    VarWorld world;
    world.cluster.reports.at("web-1")->uses[0].is_untried = is_untried;
    ASSERT_TRUE(world.set("new", R"({"nodes": ["*"], "for": ["shop"]})"));
    EXPECT_EQ(world.table.changes.back().entries.at(0).reloads, is_untried);
  }
}

TEST(Vars, a_new_entry_that_misses_a_running_reader_or_excludes_nothing_is_refused) {
  VarWorld world;
  world.cluster.reports.at("web-1")->uses[0].is_running = true;
  EXPECT_EQ(world.set("x", R"({"nodes": ["web-1"]})").error().code(), Errc::conflict);
  EXPECT_TRUE(world.set("x", R"({"nodes": ["web-1"], "for": []})"));
  EXPECT_EQ(world.set("x", R"({"nodes": ["*", "!web1"]})").error().code(), Errc::conflict);
  EXPECT_EQ(world.set("x", R"({"nodes": ["*", "!web1"], "for": []})").error().code(), Errc::invalid_params);
  ASSERT_TRUE(world.set("x", R"({"nodes": ["*", "!web-1"]})"));
  world.cluster.machines.pop_back();
  EXPECT_TRUE(world.set("y", R"({"nodes": ["*", "!web-1"]})"));
}

TEST(VarRollout, a_machine_that_is_off_leaves_the_change_incomplete_unless_it_roams) {
  for (const bool roams : {false, true}) {
    VarWorld world;
    if (roams) world.cluster.roaming = {"web-1"};
    ASSERT_TRUE(world.set("new", R"({"nodes": ["*"], "for": ["shop"], "force": true})"));
    world.table = *parse_table<VarTable>(serialise_table(world.table));
    const auto look = [](const std::string& id) {
      return VarProgress{id == "web-1" ? VarProgress::Kind::off : VarProgress::Kind::fine};
    };
    ASSERT_TRUE(VarRollout().advance(world.table, look, {}));
    EXPECT_EQ(world.table.changes.back().status(), (roams ? "done" : "incomplete"));
  }
}

TEST(Vars, unread_values_and_secret_words_get_a_note) {
  EXPECT_TRUE(VarWorld().set("hunter2", R"({"nodes": ["*"], "for": ["shop"]})", true)->notes.empty());
  EXPECT_TRUE(
      VarWorld().set("x", R"({"nodes": ["*"], "for": ["shpo"]})")->notes.at(0).contains("no running"));
  EXPECT_TRUE(VarWorld().set("true", R"({"nodes": ["*"]})", true)->notes.at(0).contains("--plain"));
  EXPECT_FALSE(VarWorld().set("x", R"({"nodes": ["*"], "remove": ["OTHER"]})"));
}

TEST(Vars, a_service_that_lacks_or_would_lose_a_value_is_explained) {
  VarWorld world;
  ASSERT_TRUE(world.set("x", R"({"nodes": ["*"]})"));
  EXPECT_TRUE(choose_var(world.table.entries, "web-0", "KEY", "shop")
                  .error()
                  .message()
                  .contains("add shop to --for"));
  world.table.entries.front().services = {"shop"};
  const auto removal = from_request<VarRequest>(Value::from_json(R"({"nodes": ["*"], "remove": ["KEY"]})"));
  EXPECT_TRUE(removal->plan(world.table, world.cluster)->warnings.at(0).contains("still needs KEY"));
}

/// A step by a writer that knows only the stored table.
bool advance_as_new_writer(VarTable& table, const VarProgress& progress) {
  table = *parse_table<VarTable>(serialise_table(table));
  return VarRollout().advance(table, [&](const std::string&) { return progress; }, {});
}

/// KEY has the value "all" for every machine, and a row for web-0 that gets `members`.
VarWorld world_with_skipped_var(const char* members) {
  VarWorld world(0);
  EXPECT_TRUE(world.set("all", R"({"nodes": ["*"], "for": ["shop"], "force": true})"));
  EXPECT_TRUE(world.set("own", R"({"nodes": ["web-0"], "for": ["shop"], "force": true})"));
  Value stored = to_stored(world.table), row = stored["vars"][1];
  const Value changed = Value::from_json(members);
  for (const auto& [key, value] : changed.as_object()) row.set(key, value);
  world.table = from_stored<VarTable>(stored.set("vars", Value::array({stored["vars"][0], row}))).value();
  world.cluster = VarWorld(1).cluster;
  return world;
}

TEST(Vars, no_less_specific_value_takes_the_place_of_a_skipped_entry_until_that_is_removed) {
  for (const char* members : {R"({"min_level": 999})", R"({"value": 1})", R"({"name": 1})",
                              R"({"nodes": 1, "selection": "--rack 7"})"}) {
    SCOPED_TRACE(members);
    VarWorld world = world_with_skipped_var(members);
    EXPECT_EQ(world.value_on({"web-0"}), "not_found");
    EXPECT_TRUE(from_stored<OwnVars>(to_stored(OwnVars{.entries = world.table.entries}))->entries.empty());
    EXPECT_EQ(world.set("unseen", R"({"nodes": ["*"]})").error().code(), Errc::conflict);
    const std::string key = skipped_entries(world.table).at(0).name;
    VarRequest removal{
        .remove = {key.substr(0, key.find(' '))}, .selection = {.nodes = {"web-0"}}, .is_forced = true};
    ASSERT_TRUE(removal.validate() && removal.plan(world.table, world.cluster));
    EXPECT_EQ(world.value_on({"web-0"}), "all");
  }
}

TEST(VarRollout, a_skipped_entry_is_replaced_only_if_the_new_value_passes_its_trial) {
  for (const std::string error : {"", "refused"}) {
    VarWorld world = world_with_skipped_var(R"({"min_level": 999})");
    ASSERT_TRUE(world.set("new", R"({"nodes": ["web-0"]})"));
    EXPECT_TRUE(world.table.changes.back().entries.at(0).is_for("shop"));
    ASSERT_TRUE(advance_as_new_writer(world.table, {.instance = "first"}));
    EXPECT_EQ(world.value_on({"web-0"}), "new");
    world.table.decide(error);
    EXPECT_EQ(world.table.entries.skipped.empty(), error.empty());
    EXPECT_EQ(to_stored(world.table)["vars"].size(), 2U);
  }
}

TEST(VarRollout, the_next_writer_undoes_a_value_whose_node_has_vanished_or_restarted) {
  using Kind = VarProgress::Kind;
  for (const VarProgress& later : {VarProgress{Kind::off}, VarProgress{Kind::fine, "", "second"}}) {
    VarWorld world(1);
    ASSERT_TRUE(world.set("deadly", R"({"nodes": ["*"], "for": ["shop"], "healthy_for_ms": 0})"));
    ASSERT_TRUE(advance_as_new_writer(world.table, {.instance = "first"}));
    ASSERT_TRUE(advance_as_new_writer(world.table, later));
    EXPECT_EQ(world.value_on(world.cluster.machines[0]), "not_found");
  }
}

TEST(VarRollout, a_copy_that_is_placed_after_the_plan_tries_the_value) {
  VarWorld world(1);
  world.cluster.reports.at("web-0") = VarReport{.is_busy = false};
  ASSERT_TRUE(world.set("new", R"({"nodes": ["*"], "for": ["shop"]})"));
  EXPECT_FALSE(advance_as_new_writer(world.table, {.instance = "first"}));
  ASSERT_TRUE(advance_as_new_writer(world.table, {.instance = "first", .may_read = true}));
  EXPECT_TRUE(world.table.changes.back().is_tried_on("web-0"));
}

TEST(VarRollout, programs_that_stop_first_are_restored_batch_by_batch_after_the_machine_that_failed) {
  using Kind = VarProgress::Kind;
  for (const auto& [stops_first, failing, expected] :
       {std::tuple(true, "web-2", "2 0 1 "), {true, "web-1", "1 0 2 "}, {false, "web-2", "012 "}}) {
    VarWorld world(3);
    ASSERT_TRUE(world.set("new", R"({"nodes": ["*"], "for": ["shop"], "batch": 1, "healthy_for_ms": 0})"));
    const auto look = [&](const std::string& id) {
      const bool fails = id == failing && world.table.changes.back().is_tried_on("web-2");
      return VarProgress{
          .kind = fails ? Kind::failed : Kind::fine, .instance = "1", .stops_first = stops_first};
    };
    std::string batches;
    while (world.table.running() != nullptr) {
      ASSERT_TRUE(VarRollout().advance(world.table, look, {}));
      world.table = *parse_table<VarTable>(serialise_table(world.table));
      if (world.table.changes.back().phase != VarChange::Phase::settling) continue;
      for (const std::string& id : VarRollout::watched(world.table.changes.back())) batches += id.back();
      batches += ' ';
    }
    EXPECT_EQ(batches, expected);
  }
}

TEST(VarRollout, a_change_for_a_full_inventory_can_be_read_again) {
  VarTable table;
  table.changes.emplace_back().machines.resize(20'000);
  EXPECT_TRUE(parse_table<VarTable>(serialise_table(table)));
}

TEST(VarRollout, whatever_happens_a_refusal_stops_at_its_batch_and_all_machines_end_with_one_value) {
  using Kind = VarProgress::Kind;
  for (unsigned seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    VarWorld world(20);
    ASSERT_TRUE(world.set("old", R"({"labels": ["env=prod"]})"));
    ASSERT_TRUE(
        world.set("candidate", R"({"labels": ["env=prod"], "for": ["shop"], "healthy_for_ms": 1000})"));
    const std::size_t off = random() % 40, first_refusing = seed % 2 == 0 ? 99 : random() % 18;
    std::set<std::size_t> refused;
    const auto look = [&](const std::string& id) -> VarProgress {
      const std::size_t at = std::stoul(id.substr(4));
      if (at == off) return {Kind::off};
      return {random() % 40 == 0                                                            ? Kind::busy
              : at >= first_refusing && world.value_on(world.cluster.machines[at]) != "old" ? Kind::failed
                                                                                            : Kind::fine,
              "", "first", true};
    };
    VarRollout rollout;
    for (int second = 0; second < 500 && world.table.running() != nullptr; ++second) {
      if (random() % 20 == 0) rollout = {};  // another writer
      VarTable next = world.table;
      if (!rollout.advance(next, look, Instant() + std::chrono::seconds(second)) || random() % 10 == 0)
        continue;
      ++next.version;
      world.table = *parse_table<VarTable>(serialise_table(next));
      for (std::size_t at = first_refusing; at < 20; ++at)
        if (world.value_on(world.cluster.machines[at]) != "old") refused.insert(at);
    }
    EXPECT_LE(refused.size(), 5U);
    const bool is_undone = first_refusing < 20;
    EXPECT_EQ(world.table.changes.back().status(), (is_undone ? "undone" : off < 20 ? "incomplete" : "done"));
    for (const RuleMachine& machine : world.cluster.machines)
      EXPECT_EQ(world.value_on(machine), is_undone ? "old" : "candidate");
    EXPECT_NE(serialise_table(world.table).contains("candidate"), is_undone);
  }
}

TEST(Vars, a_null_batch_means_64_machines_as_in_release_1_3_0) {
  VarWorld world(8);
  ASSERT_TRUE(world.set("x", R"({"nodes": ["*"], "for": ["shop"], "batch": null})"));
  EXPECT_EQ(world.table.changes.back().batch, 64U);
}

}  // namespace
}  // namespace p2p

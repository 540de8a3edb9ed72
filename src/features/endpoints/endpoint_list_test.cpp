#include "endpoints/endpoint_list.hpp"

#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "endpoints/endpoint_formats.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// The node `proxy` lists the copies of `shop` on a and b.
class ListedEndpoints : public ::testing::Test {
 protected:
  ListedEndpoints() {
    join("proxy", "192.0.2.9").is_self = true;
    join("other", "192.0.2.8");
    run("a", "192.0.2.1");
    run("b", "192.0.2.2");
    EXPECT_EQ(listed(), "ab");
  }

  ClusterMember& join(const std::string& id, std::string_view address) {
    ClusterMember& member = members[id] = ClusterMember();
    member.id = id;
    member.endpoint = *Endpoint::parse(address, 8001);
    member.tags.set("inst", "1");
    return member;
  }
  void run(const std::string& id, std::string_view address) {
    join(id, address);
    reports[id] = {.instance = "1", .copies = {{.folder = "shop", .port = 20000, .outlives_node = true}}};
  }
  std::string listed() {
    std::vector<ClusterMember> all;
    all.reserve(members.size());
    for (const auto& [id, member] : members) all.push_back(member);
    const ClusterView view(std::move(all));
    const auto selects = [this](std::string_view, std::string_view id) {
      return id != unselected && !deployed.empty();
    };
    EndpointSources sources{view, reports, deployed, selects};
    sources.lacks_deployment = [this](std::string_view) { return keeps_inherited && deployed.empty(); };
    sources.keeps_inherited = [this](std::string_view) { return keeps_inherited; };
    list = list_endpoints(list, sources, now);
    std::string ids;
    for (const auto& [id, copy] : list.services.at("shop").copies)
      if (copy.is_listed()) ids += id;
    return ids;
  }
  [[nodiscard]] std::string files() const {
    std::string text;
    for (const EndpointFormat& format : endpoint_formats) text += format.text(list);
    return text;
  }

  std::map<std::string, ClusterMember> members;
  ProgramReports reports;
  std::vector<Placements::Program> deployed{{"shop", 18080, true, true, 30s}};
  std::string unselected;
  bool keeps_inherited = false;
  EndpointList list;
  Instant now{};
};

TEST_F(ListedEndpoints, an_unhealthy_copy_is_listed_only_if_all_are) {
  reports["a"].copies[0].is_healthy = false;
  EXPECT_EQ(listed(), "b");
  reports["b"].copies[0].is_healthy = false;
  EXPECT_EQ(listed(), "ab");
}

TEST_F(ListedEndpoints, a_drained_copy_is_listed_only_if_no_other_is_healthy) {
  reports["a"].copies[0].is_drained = true;
  EXPECT_EQ(listed(), "b");
  reports["b"].copies[0].is_healthy = false;
  EXPECT_EQ(listed(), "a");
}

TEST_F(ListedEndpoints, a_copy_that_outlives_its_node_stays_through_each_step_of_a_restart) {
  reports["b"].copies[0].outlives_node = false;
  listed();
  members["a"].status = members["b"].status = MemberStatus::left;
  EXPECT_EQ(listed(), "a");
  join("a", "192.0.2.1").tags.set("inst", "2");
  EXPECT_EQ(listed(), "a");
  reports["a"] = {.instance = "2", .is_starting = true};
  now += 29s;
  EXPECT_EQ(listed(), "a");
  reports["a"].is_starting = false;
  EXPECT_EQ(listed(), "");
}

TEST_F(ListedEndpoints, a_copy_whose_node_stays_stopped_is_listed_only_if_no_other_is) {
  members["a"].status = MemberStatus::left;
  EXPECT_EQ(listed(), "ab");
  now += 31s;
  EXPECT_EQ(listed(), "b");
  reports["b"].copies.clear();
  EXPECT_EQ(listed(), "a");
  join("a", "192.0.2.1").tags.set("inst", "2");
  EXPECT_EQ(listed(), "a");
}

TEST_F(ListedEndpoints, inherited_copies_follow_their_nodes_until_they_are_removed) {
  const std::string before = files();
  list = from_response<EndpointList>(to_response(list)).value();
  deployed.clear();
  keeps_inherited = true;
  run("c", "192.0.2.3");
  listed();
  now += 24h;
  EXPECT_EQ(listed(), "ab");
  EXPECT_EQ(files(), before);
  reports["a"].copies.clear();
  EXPECT_EQ(listed(), "b");
  run("a", "192.0.2.1");
  EXPECT_EQ(listed(), "ab");
  keeps_inherited = false;
  EXPECT_EQ(listed(), "");
}

TEST_F(ListedEndpoints, an_inherited_copy_stays_until_a_deployment_without_it_is_done) {
  const auto program = std::exchange(deployed, {});
  keeps_inherited = true;
  listed();
  deployed = program;
  unselected = "b";
  EXPECT_EQ(listed(), "ab");
  keeps_inherited = false;
  EXPECT_EQ(listed(), "a");
}

TEST_F(ListedEndpoints, a_saved_copy_on_an_unknown_node_stays_while_it_is_selected) {
  list = from_response<EndpointList>(to_response(list)).value();
  reports.erase("a");
  members.erase("a");
  EXPECT_EQ(listed(), "b");
  now += 24h;
  reports["b"].copies.clear();
  EXPECT_EQ(listed(), "a");
  unselected = "a";
  EXPECT_EQ(listed(), "");
}

TEST_F(ListedEndpoints, a_node_that_is_cut_off_keeps_its_list) {
  members["a"].status = members["b"].status = members["other"].status = MemberStatus::dead;
  EXPECT_EQ(listed(), "ab");
  members["other"].status = MemberStatus::alive;
  EXPECT_EQ(listed(), "");
}

TEST_F(ListedEndpoints, a_node_that_starts_alone_keeps_its_saved_list) {
  const std::string before = files();
  list = from_response<EndpointList>(to_response(list)).value();
  reports.clear();
  std::erase_if(members, [](const auto& each) { return !each.second.is_self; });
  listed();
  now += 24h;
  listed();
  EXPECT_EQ(files(), before);
  join("a", "192.0.2.1");
  EXPECT_EQ(listed(), "a");
}

TEST_F(ListedEndpoints, a_removed_service_keeps_an_empty_upstream) {
  deployed.clear();
  EXPECT_EQ(listed(), "");
  EXPECT_THAT(files(), ::testing::HasSubstr("upstream p2p-shop {\n  server 127.0.0.1:1 down;\n}"));
}

TEST_F(ListedEndpoints, false_reports_do_not_change_the_files) {
  const std::string before = files();
  reports["a"].copies[0].relay = 22;
  reports["a"].copies.push_back({.folder = "undeployed", .port = 1});
  for (const char* id : {"x\ninclude y;", "{{env}}", "x y", "$x"}) run(id, "192.0.2.3");
  run(unselected = "d", "192.0.2.4");
  run("e", "192.0.2.5");
  members["e"].tags.set(dial_out_tag, "1");
  for (const char* address :
       {"127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0", "::", "169.254.1.1", "fe80::1", "224.0.0.1"}) {
    run("c", address);
    listed();
    EXPECT_EQ(files(), before) << address;
  }
}

TEST_F(ListedEndpoints, random_histories_list_every_good_copy_and_none_that_is_gone) {
  std::set<EndpointState> seen;
  std::mt19937 random(1);
  std::map<std::string, Instant> last_reported;
  for (int step = 0; step < 20'000; ++step) {
    const std::string changed = random() % 2 == 0 ? "a" : "b";
    ClusterMember& member = members[changed];
    const std::string instance(member.tag("inst"));
    const auto port = static_cast<std::uint16_t>(20'000 + step);
    switch (random() % 7) {
      case 0: member.status = static_cast<MemberStatus>(random() % 4); break;
      case 1: member.tags.set("inst", std::to_string(step + 2)); break;
      case 2: reports[changed] = {.instance = instance, .is_starting = random() % 2 == 0}; break;
      case 3: unselected = random() % 4 == 0 ? changed : ""; break;
      default:
        reports[changed] = {.instance = instance,
                            .copies = {{"shop", port, random() % 3 > 0, random() % 3 > 0}}};
    }
    now += 10s;
    const std::string ids = listed();
    const EndpointList first = list;
    listed();
    ASSERT_TRUE(list == first) << step;
    const auto& copies = list.services.at("shop").copies;
    for (const std::string id : {"a", "b"}) {
      const ProgramReport& report = reports[id];
      const bool is_reported =
          members[id].is_living() && report.instance == members[id].tag("inst") && !report.copies.empty();
      if (is_reported) last_reported[id] = now;
      if (copies.contains(id)) seen.insert(copies.at(id).state);
      if (id == unselected || members[id].status == MemberStatus::dead) {
        ASSERT_FALSE(ids.contains(id)) << step;
      } else if (is_reported) {
        ASSERT_TRUE(report.copies[0].is_healthy ? ids.contains(id) : !ids.empty()) << step;
        ASSERT_EQ(copies.at(id).at.port, report.copies[0].port) << step;
      } else if (ids.contains(id)) {
        ASSERT_TRUE(copies.at(id).outlives_node) << step;
        ASSERT_TRUE(now - last_reported[id] <= 30s || copies.at(id).state == EndpointState::last_resort)
            << step;
      }
    }
  }
  using enum EndpointState;
  EXPECT_EQ(seen, (std::set{healthy, restarting, last_resort, unhealthy, unreachable, node_down, not_ready,
                            not_selected}));
}

}  // namespace
}  // namespace p2p

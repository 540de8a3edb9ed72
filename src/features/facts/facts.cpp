#include "facts/facts.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <system/text_scan.hpp>

#include "base/threads/pool_job.hpp"
#include "facts/fact_problems.hpp"
#include "facts/fact_report.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::uint64_t max_followed_version = std::uint64_t{1} << 52;  // later ones stay exact in JSON
constexpr std::chrono::seconds fact_save_interval{10}, time_to_find_coordinators{8};
/// A new coordinator gets about 50 reports per second. The least delay lets it learn of a node that has just joined.
constexpr std::chrono::milliseconds report_spacing{20}, least_report_delay{200};

constexpr PeerRoute report_route{
    .verb = "POST", .pattern = "/peer/facts/report", .max_request = 8 * FactSet::max_bytes};
constexpr PeerRoute question_route{.verb = "POST",
                                   .pattern = "/peer/facts/query",
                                   .scope = "read:cluster",
                                   .max_response = 32 * FactSet::max_bytes,
                                   .response_limits = {.values = 4'000'000},
                                   .timeout = std::chrono::seconds(10)};
/// A round may have to wait for the one that is running.
constexpr PeerRoute refresh_route{.verb = "POST",
                                  .pattern = "/peer/facts/refresh",
                                  .scope = "read:cluster",
                                  .timeout = 3 * Collector::time_limit};

std::vector<Collector> all_collectors(const Config& config) {
  std::error_code ignored;
  CollectorSettings settings{
      .local_folder = std::filesystem::absolute(config.facts.dir, ignored).lexically_normal(),
      .disk_full_percent = config.facts.disk_full_percent};
  if (const auto path = config.variables.find("PATH"); path != config.variables.end())
    settings.search_path = path->second;
  if (const auto apt = config.variables.find("APT_CONFIG"); apt != config.variables.end())
    settings.apt_config = apt->second;
  // apt and dnf take seconds, which a node that is started by hand for a short time should not spend.
  if (!config.variables.contains("CACHE_DIRECTORY")) settings.updates_delay = std::chrono::minutes(5);
  return {machine_collector(settings),  reboot_collector(settings), ports_collector(settings),
          disks_collector(settings),    units_collector(settings),  local_collector(settings),
          packages_collector(settings), updates_collector(settings)};
}

std::string why_no_facts(const ClusterMember* member) {
  if (member == nullptr)
    return "the coordinator does not know this machine; check that `p2p_admin nodes` lists it";
  if (!member->is_node()) return "not a p2p_admin node";
  return member->is_living() ? "has not reported facts yet" : "is off, and has not reported facts";
}

Value refresh_account(FanOutRow& row) {
  Value account{{"node_id", row.node}, {"outcome", row.outcome}};
  if (row.error) account.set("error", row.take_value()["error"]);
  return account;
}

}  // namespace

Facts::Facts(NodeContext& node)
    : node_(node),
      collection_(node.loop, all_collectors(node.config), [this] { own_facts_changed(); }),
      reporter_(node.loop, node.log, collection_.facts(), std::bind_front(&Facts::send_report, this)),
      store_(node.loop, node.log, node.state.path() / node.home / "facts"),
      copies_(node.peers, store_, std::to_string(node.random.next()),
              {std::bind_front(&Facts::other_running_coordinators, this),
               std::bind_front(&Facts::belongs, this)}) {
  if (node.facts.role == "coordinator") keeper_ = node.facts.node_id;
  store_.load();
  if (const MachineFacts own = store_.of(node.facts.node_id); own.is_known())
    collection_.start_from(*own.parts[MachineFacts::general]);
  next_save_ = node.clock.now() + fact_save_interval;
  node.peers.handle(report_route, [this](const PeerCall& call, NodeDone reply) {
    take_report(call.from.subject, call.body, std::move(reply));
  });
  node.peers.handle(question_route, [this](const PeerCall& call, NodeDone reply) {
    is_keeper() ? answer_from_store(call.body, std::move(reply))
                : reply(fail(Errc::unavailable, node_.facts.node_id + " does not keep the facts"));
  });
  node.peers.handle(refresh_route,
                    [this](const PeerCall&, NodeDone reply) { refresh_own(std::move(reply)); });
}

std::string Facts::reboot_reason() const { return p2p::reboot_reason("/"); }

std::string Facts::kernel_warning() const { return p2p::kernel_warning("/"); }

void Facts::refresh_facts(Job done) {
  const auto once = [waiting = std::make_shared<Job>(std::move(done))] {
    if (*waiting) std::exchange(*waiting, nullptr)();
  };
  const auto timer = node_.loop.post_at(node_.clock.now() + refresh_route.timeout, once);
  refresh_own([this, once, timer](const Result<Value>&) {
    node_.loop.cancel(timer);
    once();
  });
}

void Facts::match_facts(const std::vector<std::string>& conditions, NodeDone done) {
  ask(Value{{"kind", "match"}, {"where", Array(conditions.begin(), conditions.end())}}, std::move(done));
}

/// A package manager's changes are collected as soon as it has paused for one tick.
void Facts::collect_when_due(Instant now) {
  const std::string activity = package_activity_stamp("/");
  const bool has_settled =
      std::exchange(seen_activity_, activity) == activity && activity != collected_activity_;
  if ((now < next_round_ && !has_settled) || !collection_.collect()) return;
  next_round_ = now + node_.config.facts.interval;
  collected_activity_ = activity;
}

void Facts::tick() {
  const Instant now = node_.clock.now();
  if (node_.config.facts.interval.count() > 0) collect_when_due(now);
  if (const auto others = other_running_coordinators(); std::exchange(copied_with_, others) != others)
    copies_.exchange([] {});
  if (!copied_with_.empty()) store_.save();  // another coordinator may rely on this copy
  if (now < next_save_) return;
  copies_.revisit_strangers();
  if (!copied_with_.empty()) copies_.exchange([] {});
  next_save_ = now + fact_save_interval;
  save([] {});
}

void Facts::cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view>) {
  const bool is_sole = node_.leadership.is_networked() && node_.leadership.is_leader();
  const ClusterMember* const keeper =
      is_sole ? view->find(node_.facts.node_id) : node_.leadership.coordinator_in(*view);
  if (keeper == nullptr && node_.facts.role == "coordinator") return;  // it is starting or stopping
  const std::string id = keeper == nullptr ? "" : keeper->id,
                    instance(keeper == nullptr ? "" : keeper->tag("inst"));
  if (id == keeper_ && instance == keeper_instance_) return;
  keeper_ = id;
  keeper_instance_ = instance;
  if (keeper == nullptr) return;
  const auto turn = static_cast<int>(node_.random.next() % view->members().size());
  reporter_.report_in(is_keeper() ? std::chrono::milliseconds(0)
                                  : least_report_delay + turn * report_spacing);
}

std::vector<FeatureProblem> Facts::problems() const {
  std::vector<FeatureProblem> all = problems_in_facts(collection_.facts());
  if (!store_.failure().empty())
    all.push_back(make_problem(ProblemCode::facts_not_saved, {store_.failure()}));
  return all;
}

void Facts::save(Job done) {
  if (node_.facts.role != "coordinator") return store_.save(std::move(done));
  store_.keep_only(std::bind_front(&Facts::belongs, this));
  store_.save(std::move(done));
}

bool Facts::belongs(const std::string& id) const {
  const ClusterViewPtr machines = node_.peers.machines();
  const ClusterMember* const member = machines->find(id);
  return member != nullptr && (member->is_living() || !member->is_dropped);
}

std::vector<std::string> Facts::other_running_coordinators() const {
  std::vector<std::string> others = node_.leadership.other_coordinators();
  std::erase_if(others, [view = node_.peers.members()](const std::string& id) {
    const ClusterMember* const member = view->find(id);
    return member == nullptr || !member->is_living();
  });
  return others;
}

// ---------------------------------------------------------------- reports

void Facts::own_facts_changed() {
  Value failures = collection_.facts().stale_groups();
  std::set<std::string> reasons;
  for (const auto& [group, reason] : failures.as_object())
    if (logged_failures_[group] != reason && reason.as_string() != Collection::not_collected_yet &&
        reasons.insert(reason.as_string()).second)
      node_.log.warn("Facts", "the facts '{}' cannot be collected: {}", group, reason.as_string());
  logged_failures_ = std::move(failures);
  // For the next start. The keeper stores its own report, and other coordinators get a copy.
  if (!is_keeper() && node_.leadership.other_coordinators().empty())
    store_.put(node_.facts.node_id, {{collection_.facts().parts[MachineFacts::general]}, node_.clock.wall()});
  reporter_.report_in(is_keeper() ? std::chrono::milliseconds(0) : least_report_delay);
}

void Facts::send_report(Value report, NodeDone done) {
  // A coordinator that has missed the last report must still give this one a higher version, whatever its clock says.
  report.set("follows", reported_version_);
  done = [this, next = std::move(done)](Result<Value> response) mutable {
    if (response) reported_version_ = std::max(reported_version_, fact_number((*response)["version"]));
    next(std::move(response));
  };
  if (is_keeper()) return take_report(keeper_, report, std::move(done));
  if (keeper_.empty() || node_.is_stopping)
    return done(fail(Errc::node_unreachable, "no coordinator is reachable"));
  node_.peers.request(report_route, {.node = keeper_, .body = std::move(report)}, std::move(done));
}

/// `from` is the authenticated sender, so a machine can report only its own facts.
void Facts::take_report(const std::string& from, const Value& report, NodeDone reply) {
  if (node_.facts.role != "coordinator" || !is_node_id(from))
    return reply(fail(Errc::unavailable, node_.facts.node_id + " does not keep the facts of " + from));
  const MachineFacts before = store_.of(from);
  Result<AppliedReport> applied = apply_fact_report(before, report);
  if (!applied) return reply(fail(std::move(applied.error())));
  if (!applied->resend.empty()) return reply(Value{{"resend", std::move(applied->resend)}});
  MachineFacts& facts = applied->facts;
  facts.as_of = node_.clock.wall();
  const auto time = std::chrono::floor<std::chrono::milliseconds>(facts.as_of).time_since_epoch();
  facts.version =
      1 + std::max({before.version, std::min(fact_number(report["follows"]), max_followed_version),
                    fact_number(time.count())});
  store_.put(from, facts);
  Job confirm = [version = facts.version, reply = std::move(reply)]() mutable {
    reply(Value{{"resend", Value::array()}, {"version", version}});
  };
  facts.parts == before.parts ? confirm() : copies_.exchange(std::move(confirm));
}

void Facts::refresh_own(NodeDone done) {
  if (node_.config.facts.interval.count() == 0)
    return done(fail(Errc::unavailable, "collects no facts, because facts.interval is 0"));
  collection_.refresh([this, done = std::move(done)]() mutable {
    if (keeper_.empty()) return done(Value::object());  // this node answers from its own facts then
    reporter_.report([done = std::move(done)](const Result<Value>& reported) mutable {
      done(reported ? reported
                    : fail(Errc::unavailable,
                           "cannot report its facts to the coordinator: " + reported.error().message()));
    });
  });
}

void Facts::refresh(std::vector<std::string> nodes, NodeDone done) {
  fan_out(
      node_.loop, std::move(nodes), Peers::request_rules,
      [this](std::size_t, const std::string& id, NodeDone node_done) {
        if (id == node_.facts.node_id) return refresh_own(std::move(node_done));
        const ClusterViewPtr view = node_.peers.members();
        if (const ClusterMember* const member = view->find(id); member == nullptr || !member->is_living())
          return node_done(fail(Errc::node_unreachable, "the machine is off"));
        node_.peers.request(refresh_route, {.node = id, .body = Value::object()}, std::move(node_done));
      },
      [done = std::move(done)](std::vector<FanOutRow> rows) mutable {
        Array accounts;
        for (FanOutRow& row : rows) accounts.push_back(refresh_account(row));
        done(Value{{"nodes", std::move(accounts)}});
      });
}

// ---------------------------------------------------------------- questions

void Facts::ask(Value question, NodeDone done) {
  if (is_keeper()) return answer_from_store(question, std::move(done));
  if (const Result<FactQuery> query = FactQuery::read(question); !query) return done(fail(query.error()));
  if (keeper_.empty()) return answer_alone(question, "no coordinator is reachable", std::move(done));
  PeerMessage message{.node = keeper_, .body = question};
  node_.peers.request(
      question_route, std::move(message),
      [this, question = std::move(question), done = std::move(done)](Result<Value> response) mutable {
        if (response) return done(std::move(response));
        answer_alone(
            question,
            response.error().detail()["hint"].is_string() && response.error().code() == Errc::forbidden
                ? response.error().message() + ": " + response.error().detail()["hint"].as_string()
                : "the coordinator did not answer: " + response.error().message(),
            std::move(done));
      });
}

std::vector<QueriedMachine> Facts::machines_in(const Value& question) const {
  const ClusterViewPtr view = node_.peers.machines();
  std::set<std::string_view> ids;
  if (const Value& named = question["nodes"]; named.is_array()) {
    for (const Value& id : named.as_array())
      if (id.is_string()) ids.insert(id.as_string());
  } else {
    for (const ClusterMember& member : view->members()) ids.insert(member.id);
  }
  std::vector<QueriedMachine> machines;
  for (const std::string_view id : ids) {
    const ClusterMember* const member = view->find(id);
    machines.push_back({std::string(id),
                        std::string(member == nullptr ? "unknown" : status_name(member->status)),
                        {},
                        why_no_facts(member)});
  }
  return machines;
}

/// A coordinator that has just started may have missed reports, and has not found the others yet.
void Facts::answer_from_store(const Value& question, NodeDone done) {
  copies_.exchange([this, question, done = std::move(done)]() mutable {
    const Instant now = node_.clock.now();
    if (!copies_.has_compared() && !node_.leadership.other_coordinators().empty() &&
        now - node_.facts.started < time_to_find_coordinators) {
      node_.loop.post_at(now + least_report_delay, [this, question, done = std::move(done)]() mutable {
        answer_from_store(question, std::move(done));
      });
      return;
    }
    std::vector<QueriedMachine> machines = machines_in(question);
    for (QueriedMachine& machine : machines) machine.facts = store_.of(machine.id);
    answer(question, std::move(machines), std::move(done));
  });
}

void Facts::answer_alone(const Value& question, const std::string& why, NodeDone done) {
  std::vector<QueriedMachine> machines = machines_in(question);
  for (QueriedMachine& machine : machines) {
    if (machine.id == node_.facts.node_id) {
      machine.facts = {collection_.facts().parts, node_.clock.wall()};
    } else if (question["where"].size() == 0 && question["kind"] != Value("keys")) {
      machine.why_unknown = why;
    } else {
      return done(fail(
          Errc::node_unreachable, "the facts of other machines are not available: " + why,
          Value{{"hint",
                 "only the coordinator stores the facts of all machines; check it with: p2p_admin status"}}));
    }
  }
  answer(question, std::move(machines), std::move(done));
}

void Facts::answer(const Value& question, std::vector<QueriedMachine> machines, NodeDone done) {
  Result<FactQuery> query = FactQuery::read(question);
  if (!query) return done(fail(std::move(query.error())));
  run_on_pool(
      node_.loop, alive_,
      [query = *std::move(query), machines = std::move(machines),
       now = node_.clock.wall()]() -> Result<Value> {
        try {
          return query.answer(machines, now);
        } catch (const std::bad_alloc&) {
          return fail(Errc::overloaded,
                      "the node does not have enough memory to list these facts; request fewer keys, or "
                      "select fewer machines");
        }
      },
      std::move(done));
}

}  // namespace p2p

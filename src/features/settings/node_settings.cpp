#include "settings/node_settings.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <iterator>
#include <utility>

#include <unistd.h>

#include "audit/node_audit.hpp"
#include "base/threads/pool_job.hpp"
#include "config/config_text.hpp"
#include "config/live_config.hpp"
#include "config/shown_values.hpp"
#include "feature/settings_requests.hpp"
#include "model/value_text.hpp"
#include "settings/own_preview.hpp"

namespace p2p {
namespace {

constexpr PeerRoute settings_probe_route{.verb = "POST", .pattern = "/peer/config/probe"};
constexpr const char* lost_cluster = "the node lost contact with the cluster";

/// Otherwise a coordinator that is down at the node's start is no reason to undo the values on trial.
bool may_affect_contact(const ManagedSettings& settings) {
  ManagedSettings::Texts changed;
  std::ranges::set_symmetric_difference(settings.values, settings.proven,
                                        std::inserter(changed, changed.end()));
  return std::ranges::any_of(changed, [](const auto& entry) {
    return std::ranges::none_of(
        std::array{"node.threads", "log.", "audit.", "cache.", "services.", "system."},
        [&](const char* local) { return entry.first.starts_with(local); });
  });
}

class NodeSettings final : public Feature {
 public:
  NodeSettings(NodeContext& node, ManagedStore* store) : node_(node), store_(store) {
    add_settings_comparison(node, [this](NodeDone reply) { on_read(std::move(reply)); });
    node.peers.handle(change_settings_route, std::bind_front(&NodeSettings::on_order, this));
    node.peers.handle(preview_settings_route, std::bind_front(&NodeSettings::on_preview, this));
    node.peers.handle(settings_probe_route, [&node](const PeerCall& call, NodeDone reply) {
      if (call.body["instance"].is_null()) return reply(Value::object());
      const ClusterViewPtr view = node.peers.members();  // an earlier start may have had a better address
      if (const auto* from = view->find(call.from.subject);
          !from || from->tag("inst") != string_or_empty(call.body["instance"]))
        return reply(fail(Errc::unavailable, "this start of the node is not known yet"));
      node.peers.request(settings_probe_route, {.node = call.from.subject, .body = Value::object()},
                         std::move(reply));
    });
    if (store == nullptr) return;
    store->adopt(node.facts.listen.port);
    node.loop.post([this] { resume(); });
  }

  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    if (saved_.restored.empty()) return {};
    return {make_problem(ProblemCode::config_restored, {saved_.restored})};
  }

 private:
  using Step = std::function<void()>;
  static constexpr std::chrono::seconds time_for_live_trial{10}, time_for_worker{30},
      time_for_coordinator{90};

  void resume() {
    saved_ = store_->load().value_or(ManagedSettings());
    if (!saved_.restored.empty()) node_.log.warn("Config", "{}", saved_.restored);
    if (!store_->is_read_at_start && !saved_.values.empty()) node_.live_config.reload();
    if (!saved_.is_on_trial()) return;
    reply_ = [this](const Result<Value>& end) {
      if (end) return;
      saved_.restored = "new settings can be neither confirmed nor undone: " + end.error().message();
      node_.log.error("Config", "{}", saved_.restored);
    };
    ++saved_.starts;
    save(saved_, [this] { try_start(); });
  }

  void try_start() {
    await_contact(
        node_.clock.now() + (node_.facts.role == "worker" ? time_for_worker : time_for_coordinator),
        [this] { save({saved_.values, saved_.values}, [this] { settle(Value()); }); },
        [this] {
          save(saved_.undone(lost_cluster), [this] {
            node_.log.error("Config", "{}; the node restarts", saved_.restored);
            node_.audit.record_own("config.restore", saved_.restored);
            store_->needs_restart = !node_.is_stopping;
            if (store_->needs_restart) ::kill(::getpid(), SIGTERM);
          });
        });
  }

  void on_order(const PeerCall& call, NodeDone reply) {
    auto respond = [reply = std::move(reply)](const Result<Value>& end) mutable {
      reply(end ? *end : Value{{"error", end.error().message()}, {"code", errc_name(end.error().code())}});
    };
    const Value& changes = call.body["config"];
    Result<AuditEvent> event =
        forwarded_event(call, "config.change", string_or_empty(call.body["job"]), Role::admin);
    if (auto valid = event ? admit(changes) : fail(event.error()); !valid)
      return respond(fail(valid.error()));
    event->params = changes;
    const auto begin = [&](NodeDone done) {
      reply_ = [this, done = std::move(done)](Result<Value> end) mutable {
        if (end) differences_.record_in(*end);
        done(std::move(end));
      };
      changes_ = changes;
      run_on_pool(
          node_.loop, alive_, [store = *store_, changes] { return own_setting_differences(store, changes); },
          [this](Differences differences) {
            differences_ = std::move(differences);
            off_loop(store_->load, [this](const Result<ManagedSettings>& before) { validate(*before); });
          });
    };
    node_.audit.run_recorded(*std::move(event), begin, std::move(respond));
  }

  /// The file is read, because the environment and a pending restart hide its values in the running configuration.
  void on_read(NodeDone reply) {
    auto respond = [this, reply = std::move(reply)](const Result<ManagedSettings>& saved) mutable {
      Value document = node_.view.config(), stored = Value::object();
      if (!saved) return reply(document.set("stored_error", saved.error().message()));
      for (const auto& [key, text] : saved->values)
        stored.set(key, is_secret_setting(*find_config_key(key), text) ? Value() : Value(text));
      reply(document.set("stored", std::move(stored)));
    };
    if (store_ == nullptr) return respond(ManagedSettings());
    run_on_pool(node_.loop, alive_, store_->load, std::move(respond));
  }

  void on_preview(const PeerCall& call, NodeDone reply) {
    const Value& changes = call.body["config"];
    if (auto valid = admit(changes); !valid)
      return reply(Value::object().set("error", valid.error().message()));
    run_on_pool(
        node_.loop, alive_, [store = *store_, changes] { return preview_own_settings(store, changes); },
        [reply = std::move(reply)](Value preview) mutable { reply(std::move(preview)); });
  }

  [[nodiscard]] Result<void> admit(const Value& changes) const {
    if (store_ == nullptr || reply_) return fail(Errc::overloaded, "the node is still trying other settings");
    if (auto valid = check_setting_changes(changes); !valid) return valid;
    if (!node_.leadership.is_networked() && !changes["node.address"].is_null())
      return fail(Errc::invalid_params,
                  "node.address: leaving local mode cannot be undone; set it on the machine");
    for (const auto& [key, value] : changes.as_object())
      if (!store_->is_read_at_start && !value.is_null() && !find_config_key(key)->reload)
        return fail(Errc::invalid_params,
                    key +
                        " needs a restart, after which this node may have another port and "
                        "other data; start it with --port");
    return {};
  }

  void validate(const ManagedSettings& before) {
    ManagedSettings next{.values = before.values_with(changes_), .proven = before.proven};
    next.is_alone = node_.peers.live_others().empty();
    off_loop(std::bind_front(store_->check, next.values), [this, before, next](const Result<Config>& config) {
      Value lines = Value::array();
      for (const Member& change : changes_.as_object()) lines.push_back(effect_of(change, *config, before));
      save(next, [this, before, lines] {
        apply(before, [this, before, lines] { try_live_values(before, lines); });
      });
    });
  }

  [[nodiscard]] std::string effect_of(const Member& change, const Config& next,
                                      const ManagedSettings& before) const {
    const ConfigKey& key = *find_config_key(change.first);
    const std::string origin(origin_of(next, key)),
        line = change.first + " = " + config_value_text(key, next);
    if (!change.second.is_null() && !is_managed(next, key.name))
      return line + "; the new value is saved, but overridden by " + origin;
    if (change.second.is_null() && !before.values.contains(change.first))
      return change.first + " has no value from `config set`; nothing was changed";
    return line + (change.second.is_null() ? " (" + origin + ')' : "") +
           (key.reload || key.is_equal(next, node_.config)
                ? ""
                : "; restart needed: it stays " + config_value_text(key, node_.config) +
                      " until the node restarts");
  }

  /// Values that wait for a restart stay on trial.
  void try_live_values(const ManagedSettings& before, const Value& lines) {
    ManagedSettings kept = saved_, undone = before;
    std::erase_if(kept.proven, [](const auto& entry) { return find_config_key(entry.first)->reload; });
    for (const auto& entry : kept.values)
      if (find_config_key(entry.first)->reload) kept.proven.insert(entry);
    if (kept.proven == saved_.proven) return settle(Value{{"lines", lines}});
    undone.restored = ManagedSettings{saved_.values, before.values}.undone(lost_cluster).restored;
    await_contact(
        node_.clock.now() + time_for_live_trial,
        [this, kept, lines] { save(kept, [this, lines] { settle(Value{{"lines", lines}}); }); },
        [this, undone] {
          node_.log.error("Config", "{}", undone.restored);
          save(undone,
               [this] { apply(saved_, [this] { settle(fail(Errc::node_unreachable, saved_.restored)); }); });
        });
  }

  /// Asks another node to connect back, on new connections in both directions.
  void await_contact(Instant deadline, const Step& reached, const Step& lost) {
    const auto judge = [this, deadline, reached, lost](const Result<Value>& response) {
      if (node_.is_stopping) return;  // the next start continues the trial
      if (response) return reached();
      node_.clock.now() < deadline ? await_contact(deadline, reached, lost) : lost();
    };
    node_.loop.post_at(node_.clock.now() + std::chrono::milliseconds(500), [this, judge] {
      if (saved_.is_alone || !may_affect_contact(saved_)) return judge(Value());
      PeerMessage probe{.body = Value{{"instance", node_.facts.instance}}};
      if (node_.leadership.is_networked() && node_.facts.role == "worker")
        return node_.leadership.forward_to_leader(settings_probe_route, std::move(probe), judge);
      const std::vector<std::string> others = node_.peers.live_others();
      if (others.empty()) return judge(fail(Errc::node_unreachable, lost_cluster));
      probe.node = others[node_.random.next() % others.size()];
      node_.peers.request(settings_probe_route, std::move(probe), judge);
    });
  }

  /// An error of `work` ends the change.
  template <class Work, class Then>
  void off_loop(Work work, Then then) {
    run_on_pool(node_.loop, alive_, std::move(work), [this, then = std::move(then)](const auto& result) {
      result ? then(result) : settle(fail(result.error()));
    });
  }
  void save(const ManagedSettings& next, const Step& then) {
    off_loop(std::bind_front(store_->save, next), [this, next, then](const Result<void>&) {
      saved_ = next;
      then();
    });
  }
  /// The check waits for the reload.
  void apply(const ManagedSettings& fallback, const Step& then) {
    node_.live_config.reload();
    node_.live_config.check([this, fallback, then](const std::string& mistake) {
      if (mistake.empty()) return then();
      save(fallback, [this, mistake] {
        node_.live_config.reload();
        settle(fail(Errc::unavailable, "the change was dropped, and the reload failed: " + mistake));
      });
    });
  }
  void settle(Result<Value> end) { std::exchange(reply_, nullptr)(std::move(end)); }

  NodeContext& node_;
  ManagedStore* const store_;
  ManagedSettings saved_;
  Value changes_;
  Differences differences_;  // that `changes_` makes
  NodeDone reply_;           // set during a change or a trial
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace

std::unique_ptr<Feature> install_node_settings(NodeContext& node, ManagedStore* store) {
  return std::make_unique<NodeSettings>(node, store);
}

}  // namespace p2p

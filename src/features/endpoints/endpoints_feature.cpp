#include "endpoints/endpoints_feature.hpp"

#include "endpoints/endpoint_files.hpp"
#include "endpoints/endpoint_routes.hpp"
#include "endpoints/nginx_unit.hpp"
#include "endpoints/old_workers.hpp"
#include "endpoints/report_exchange.hpp"
#include "framework/health_checker.hpp"
#include "framework/poll_until.hpp"
#include "framework/service_registry.hpp"
#include "hosting/services_folder.hpp"

namespace p2p {
namespace {

/// Shorter than the timeout of `program_report_route`. The sender then asks again.
constexpr std::chrono::seconds longest_reload_wait{4};

class EndpointsFeature final : public Feature {
 public:
  EndpointsFeature(EndpointsContext& node, std::function<void(Value)> announce)
      : node_(node),
        announce_(std::move(announce)),
        files_(node.loop, endpoints_folder(node.config, node.state),
               [&node] { node.services.program_listings().signal_endpoints_changed(); }),
        nginx_(node.loop.clock(), endpoints_folder(node.config, node.state),
               NginxUnit::enabling_link(endpoints_folder(node.config, node.state))),
        old_workers_(node.loop),
        exchange_(node, std::bind_front(&EndpointsFeature::apply, this)) {
    if (Result<EndpointList> saved = files_.saved())
      list_ = *std::move(saved);
    else
      node.log.warn("Endpoints", "the saved list of endpoints is ignored: {}", saved.error().message());
    add_endpoint_routes(node, [this] { return next_list(true); });
    node.services.program_listings().confirm = [this](Job done) {
      report();
      exchange_.confirm(std::move(done));
    };
    node.services.program_listings().await_old_workers =
        std::bind_front(&ReportExchange::await_old_workers, &exchange_);
    node.services.program_listings().prepare_endpoints = [this] { files_.create_missing(next_list(false)); };
  }

  void tick() override {
    if (!std::exchange(has_ticked_, true)) {
      node_.placements->on_change([this] { schedule_update(); });
      node_.services.program_listings().stale_proxies = [this] { return stale_proxies(); };
      node_.services.program_listings().failed_proxies = [this] { return exchange_.failed_writers(); };
    }
    update();
    if (writes()) nginx_.retry();
  }
  void cluster_changed(const ClusterViewPtr&, std::span<const std::string_view>) override {
    if (writes()) schedule_update();
  }
  void config_changed() override { schedule_update(); }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    const std::string problem = own_problem();
    if (problem.empty()) return {};
    return {make_problem(ProblemCode::endpoints_not_saved, {problem})};
  }

  void schedule_update() {
    if (!has_ticked_ || std::exchange(is_scheduled_, true)) return;
    node_.loop.post([this] {
      is_scheduled_ = false;
      update();
    });
  }

 private:
  [[nodiscard]] bool writes() const {
    return node_.config.endpoints.write || node_.services.versions().needs_endpoints();
  }

  /// Why this machine's proxies lack the latest list; empty if nothing has failed.
  [[nodiscard]] std::string own_problem() const {
    if (!writes()) return {};
    if (!files_.problem().empty()) return files_.problem();
    if (std::string problem = nginx_.problem(); !problem.empty()) return problem;
    return node_.services.program_listings().signal_problem();
  }

  [[nodiscard]] ProgramListings::StaleProxies stale_proxies() {
    ProgramListings::StaleProxies all;
    for (const std::string& id : exchange_.overdue_writers())
      all[id] =
          "the node has not confirmed a change within 30 s; see its log and that of " + node_.peers.self();
    for (const auto& [id, cause] : exchange_.failed_writers()) all[id] = cause;
    for (const std::string& id : exchange_.stopped_writers())
      all[id] = "the node is stopped; start it, or ignore this if its machine is off";
    if (std::string problem = own_problem(); !problem.empty()) all[node_.peers.self()] = std::move(problem);
    return all;
  }

  void update() {
    report();
    list_ = next_list(false);
    if (writes()) files_.write(list_);
    exchange_.deliver();
  }

  void apply(NodeDone done) {
    list_ = next_list(false);
    if (!writes()) return done(Value::object());
    files_.write(list_, [this, done = std::move(done)](const Result<void>&) mutable {
      await_reloads(std::move(done));
    });
  }

  /// A written file is not enough: the response is a promise that the proxies use it.
  void await_reloads(NodeDone done) {
    const Instant written = node_.loop.clock().now();
    const auto have_loaded = [this, written,
                              change = node_.services.program_listings().last_endpoints_change()] {
      return nginx_.has_finished(written, node_.is_stopping) &&
             node_.services.program_listings().have_programs_loaded(change);
    };
    const auto is_decided = [this, written, have_loaded] {
      return have_loaded() || !own_problem().empty() ||
             node_.loop.clock().now() - written > longest_reload_wait;
    };
    poll_until(node_.loop, is_decided, [this, have_loaded, done = std::move(done)]() mutable {
      const bool is_loaded = have_loaded();  // first, since a reload also finishes by failing
      if (const std::string problem = own_problem(); !problem.empty())
        return done(fail(ReportExchange::proxy_failure, problem));
      if (!is_loaded) return done(fail(Errc::unavailable, "its proxies have not loaded the list yet"));
      old_workers_.find([done = std::move(done)](std::optional<std::chrono::milliseconds> age) mutable {
        done(ReportExchange::confirmation(age));
      });
    });
  }

  /// Nothing while a copy that may have been adopted awaits its first check; other nodes then keep what they knew.
  [[nodiscard]] std::optional<bool> health_to_report(const ServiceSlot& slot) const {
    const auto& copies = exchange_.own().copies;
    const auto last = std::ranges::find(copies, slot.folder, &ReportedCopy::folder);
    if (node_.is_stopping && last != copies.end()) return last->is_healthy;  // checks have ended
    if (node_.health.has_passed(slot.service))
      return node_.health.health_of(slot.service) != Health::unhealthy;
    if (!node_.health.last_failure(slot.service).empty()) return false;
    if (!has_settled_ && last == copies.end()) return std::nullopt;
    return true;
  }

  void report() {
    bool is_complete = true;
    ProgramReport own{.writes_files = writes()};
    for (const auto& [name, listing] : node_.services.program_listings().all()) {
      const ServiceSlot& slot = *node_.services.find(name);
      const std::optional<bool> is_healthy = health_to_report(slot);
      is_complete = is_complete && is_healthy.has_value();
      if (!is_healthy) continue;
      if (!node_.is_stopping)
        is_drained_ = node_.view.self().state == "draining";  // a stopping node says so too
      own.copies.push_back({.folder = slot.folder,
                            .port = listing.port,
                            .is_healthy = *is_healthy,
                            .outlives_node = listing.survives_node,
                            .is_drained = is_drained_,
                            .relay = listing.relay,
                            .is_http = listing.is_http});
    }
    has_settled_ = has_settled_ ||
                   (is_complete && node_.services_folder.first_scan_done() && node_.services.is_settled());
    own.is_starting = !has_settled_;
    // Nodes without a report share their catalogue's index.
    const auto is_here = [this](const Placements::Program& program) {
      return node_.placements->selects(program.folder, node_.peers.self());
    };
    const bool takes_part = exchange_.own().sequence > 0 || own.writes_files || !own.copies.empty() ||
                            std::ranges::any_of(node_.placements->programs(), is_here);
    if (takes_part && exchange_.set_own(std::move(own))) announce_(to_response(exchange_.own()));
  }

  [[nodiscard]] bool lacks_deployment(std::string_view folder) const {
    return node_.leadership.is_networked() &&
           node_.placements->choice(folder) == Placements::Choice::never_deployed;
  }

  [[nodiscard]] EndpointList next_list(bool adds_unreported) {
    const ClusterViewPtr members = node_.peers.members();
    return list_endpoints(
        list_,
        {.members = *members,
         .reports = exchange_.reports(),
         .deployed = node_.placements->programs(),
         .selects = std::bind_front(&Placements::selects, &*node_.placements),
         .expected = node_.config.endpoints.expect,
         .is_local_mode = !node_.leadership.is_networked(),
         .adds_unreported = adds_unreported,
         .lacks_deployment = std::bind_front(&EndpointsFeature::lacks_deployment, this),
         .keeps_inherited = std::bind_front(&Placements::keeps_inherited, &*node_.placements)},
        node_.clock.now());
  }

  EndpointsContext& node_;
  const std::function<void(Value)> announce_;
  EndpointFiles files_;
  NginxUnit nginx_;
  OldWorkers old_workers_;
  ReportExchange exchange_;
  EndpointList list_;
  bool has_ticked_ = false, has_settled_ = false, is_scheduled_ = false, is_drained_ = false;
};

}  // namespace

std::filesystem::path endpoints_folder(const Config& config, const StateDir& state) {
  std::error_code ignored;
  if (!config.endpoints.dir.empty()) return std::filesystem::absolute(config.endpoints.dir, ignored);
  const std::filesystem::path own = std::filesystem::absolute(state.path() / "", ignored).lexically_normal();
  return own.parent_path().string() + "-endpoints";
}

Installed install_endpoints(EndpointsContext& node, std::function<void(Value)> announce,
                            std::function<void()>& services_changed) {
  auto feature = std::make_unique<EndpointsFeature>(node, std::move(announce));
  services_changed = std::bind_front(&EndpointsFeature::schedule_update, feature.get());
  return feature;
}

}  // namespace p2p

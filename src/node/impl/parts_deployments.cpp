// The services that are deployed to this node.
#include <fstream>

#include <fmt/format.h>
#include <sys/stat.h>

#include "base/digest.hpp"
#include "base/json.hpp"
#include "base/pool_job.hpp"
#include "deploy/package.hpp"
#include "node/impl/parts.hpp"

namespace p2p {
namespace {

/// What the coordinator signs begins with it, so that no signature is good for another document.
constexpr std::string_view sealed_kind = "deployments\n";
constexpr std::chrono::minutes longest_reload{15};
constexpr std::chrono::seconds health_check_limit{5};

/// The same for all nodes with this services folder, and for no others.
std::string folder_mark(const std::string& services_dir) {
  std::string boot;
  std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), boot);
  struct stat facts{};
  const std::string place = ::stat(services_dir.c_str(), &facts) == 0
                                ? fmt::format("{}:{}", facts.st_dev, facts.st_ino)
                                : std::filesystem::absolute(services_dir).lexically_normal().native();
  return hex(as_text(sha256(boot + place))).substr(0, 8);
}

/// "main.py:12: SyntaxError: invalid syntax"
std::string line_of(const FailureReason& reason, const std::string& folder) {
  const std::string_view inside = reason.file.starts_with(folder + '/')
                                      ? std::string_view(reason.file).substr(folder.size() + 1)
                                      : reason.file;
  std::string line(inside);
  if (!line.empty()) line += (reason.line > 0 ? ':' + std::to_string(reason.line) : "") + ": ";
  return line + reason.message.substr(0, reason.message.find('\n'));
}

/// Only what says that it is well, or says nothing about it, is.
Result<void> judge_health(const Result<Value>& health) {
  if (!health) {
    const bool has_none = health.error().code() == Errc::method_not_found;
    return has_none ? Result<void>() : fail(health.error());
  }
  const Value& status = (*health)["status"];
  if (!status.is_string() || status == Value("healthy") || status == Value("ok")) return {};
  const Value& reason = (*health)["reason"];
  return fail(Errc::unavailable, status.as_string() + (reason.is_string() ? ": " + reason.as_string() : ""));
}

}  // namespace

/// In local mode the state directory is private to the nodes that use it. In network mode the table comes from other
/// machines, and the coordinator has signed it.
DeploymentStore::Seal P2PAdminSystem::Parts::deployment_seal() {
  if (!tls)
    return {
        .close = [](std::string_view text) -> Result<std::string> { return std::string(text); },
        .open = [](std::string_view document, bool) -> Result<std::string> { return std::string(document); }};
  DeploymentStore::Seal seal;
  if (enrolment)
    seal.close = [this](std::string_view text) -> Result<std::string> {
      const Result<std::string> signature = enrolment->ca().sign(std::string(sealed_kind).append(text));
      if (!signature) return fail(signature.error());
      return json::dump(Value{{"table", text}, {"signature", base64url(*signature)}});
    };
  seal.open = [this](std::string_view document, bool is_own) -> Result<std::string> {
    const Result<Value> parsed = json::parse(document, {.string = DeploymentTable::max_bytes});
    if (!parsed) return fail(Errc::invalid_params, "deployments: " + parsed.error().message());
    const Value &table = (*parsed)["table"], &signature = (*parsed)["signature"];
    const bool is_of_local_mode = is_own && enrolment && table.is_null();
    if (is_of_local_mode) return std::string(document);
    const auto bytes = signature.is_string() ? from_base64url(signature.as_string()) : std::nullopt;
    if (!table.is_string() || !bytes)
      return fail(Errc::invalid_params, "deployments: the document lacks the table or its signature");
    if (auto verified =
            verify_ca_signature(tls->ca_certificate(), std::string(sealed_kind) + table.as_string(), *bytes);
        !verified)
      return fail(verified.error());
    return table.as_string();
  };
  seal.is_missing = [](std::string_view document) {
    const Result<Value> parsed = json::parse(document, {.string = DeploymentTable::max_bytes});
    return parsed && (*parsed)["table"].is_null();
  };
  return seal;
}

void P2PAdminSystem::Parts::make_deployments(const Config& config) {
  deployment_store.emplace(*state, deployment_seal());
  ServiceKeeper::Hooks keeping;
  keeping.loaded = [this](const std::string& name) { return loaded_service(name); };
  keeping.reload = [this](const std::string& name, ServiceKeeper::Done done) {
    reload_deployed(name, std::move(done));
  };
  keeping.check_health = [this](const std::string& name, ServiceKeeper::Done done) {
    check_service_health(name, std::move(done));
  };
  keeper.emplace(loop, log, *package_versions, std::move(keeping));
  Deployments::Hooks hooks;
  hooks.node_id = node->facts().node_id;
  hooks.folder = folder_mark(config.services_dir);
  hooks.view = [this] { return cluster->view(); };
  hooks.row_of = [this](const ClusterMember& member) { return node->row_of(member); };
  hooks.rows = [this] { return node->known_nodes(); };
  hooks.send = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  hooks.announce = [this](std::string tag) { cluster->announce_deployments(std::move(tag)); };
  hooks.content_of = [this, services = std::filesystem::path(config.services_dir)](
                         const std::string& name, std::move_only_function<void(std::string)> done) {
    run_on_pool(
        loop, alive,
        [folder = services / name] {
          const Result<Package> package = pack_folder(folder);
          return package ? package->hash : std::string();
        },
        std::move(done));
  };
  hooks.publish = [this](Value data) {
    node->events().publish(EventTopic::services, std::move(data), node->self(), clock.wall());
  };
  hooks.record_end = [this](const Deployment& ended) { audit->rollout_ended(ended); };
  if (access_control) hooks.only_coordinator = [this] { return access_control->only_coordinator(); };
  hooks.revocations = &runner->revocations();
  deployments.emplace(loop, log, *deployment_store, *keeper, std::move(hooks));
  node->set_deployments(*deployments);
}

ServiceKeeper::Loaded P2PAdminSystem::Parts::loaded_service(const std::string& name) const {
  using State = ServiceKeeper::Loaded::State;
  const ServiceSlot* const slot = services->find_folder(name);
  if (folder->is_busy(name) || (slot != nullptr && !slot->is_idle())) return {.state = State::busy};
  if (slot == nullptr) return {};
  if (slot->status == ServiceStatus::running)
    return {State::running, slot->update_reason ? line_of(*slot->update_reason, name) : ""};
  if (slot->status == ServiceStatus::stopped)
    return {State::failed, "it is disabled on this node: " + slot->disabled_reason};
  if (slot->reason) return {State::failed, line_of(*slot->reason, name)};
  return {.state = State::busy};
}

void P2PAdminSystem::Parts::reload_deployed(const std::string& name, ServiceKeeper::Done done) {
  const ServiceSlot* const slot = services->find_folder(name);
  if (slot == nullptr) {
    (void)folder->reload(name);  // a new one is found by itself too
    return done({});
  }
  actions->run(ServiceAction::reload, slot->service, longest_reload,
               [done = std::move(done)](const Result<Value>& reloaded) mutable {
                 done(reloaded ? Result<void>() : fail(reloaded.error()));
               });
}

void P2PAdminSystem::Parts::check_service_health(const std::string& name, ServiceKeeper::Done done) {
  const ServiceSlot* const slot = services->find_folder(name);
  if (slot == nullptr) return done(fail(Errc::service_not_found, "no service " + name));
  call_system({.node = node->facts().node_id,
               .method = "health_check",
               .timeout = health_check_limit,
               .service = slot->service},
              [done = std::make_shared<ServiceKeeper::Done>(std::move(done))](const Result<Value>& health) {
                (*done)(judge_health(health));
              });
}

}  // namespace p2p

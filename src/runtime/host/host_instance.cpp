#include "host/host_instance.hpp"

#include <algorithm>

#include "base/json.hpp"

namespace p2p {
namespace {

bool same_methods(const DeclaredService& one, const DeclaredService& other) {
  return one.name == other.name &&
         std::ranges::equal(one.methods, other.methods, [](const MethodInfo& a, const MethodInfo& b) {
           return a.name == b.name && a.options.stream == b.options.stream &&
                  a.options.is_public == b.options.is_public && a.options.role == b.options.role &&
                  a.params_schema == b.params_schema;
         });
}

/// A process that has been started but has not sent `hello` yet.
struct Starting {
  std::unique_ptr<ServiceHost> host;
  HostInstance::Started started;
};

}  // namespace

std::shared_ptr<void> HostInstance::start(Parts parts, Launcher orders, std::string hash, Started started) {
  auto starting = std::make_shared<Starting>();
  starting->host = std::make_unique<ServiceHost>(parts.loop, parts.log, parts.home, orders());
  starting->started = std::move(started);
  starting->host->start([parts, orders = std::move(orders), hash = std::move(hash),
                         at = starting.get()](Result<DeclaredService> declared) mutable {
    Started callback = std::move(at->started);
    if (!declared) return callback(fail(std::move(declared.error())));
    callback(std::unique_ptr<HostInstance>(new HostInstance(parts, std::move(orders), std::move(hash),
                                                            std::move(at->host), *std::move(declared))));
  });
  return starting;
}

HostInstance::HostInstance(Parts parts, Launcher orders, std::string hash, std::unique_ptr<ServiceHost> host,
                           DeclaredService declared)
    : parts_(parts),
      launcher_(std::move(orders)),
      hash_(std::move(hash)),
      language_(host->language().substr(0, host->language().find(' '))),
      declared_(std::move(declared)),
      host_(std::move(host)),
      object_(std::make_unique<HostedService>(declared_, *host_)) {}

/// Starts a new process at once; initialize() of the new object waits for its `hello`.
ServiceInstance::Recreated HostInstance::recreate() {
  object_.reset();
  host_ = std::make_unique<ServiceHost>(parts_.loop, parts_.log, parts_.home, launcher_());
  object_ = std::make_unique<HostedService>(declared_, *host_);
  host_->start([this](const Result<DeclaredService>& declared) {
    if (declared && !same_methods(*declared, declared_))
      host_->kill(
          "has different methods than before because the service's files have changed; load the new version "
          "with `p2p_admin service reload " +
          declared_.name + "`");
  });
  return {};
}

CodeLeft HostInstance::unload() {
  object_.reset();
  host_.reset();
  return {};
}

}  // namespace p2p

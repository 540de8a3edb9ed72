#include "host/host_instance.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "host/launcher_client.hpp"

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
  if (starting->host->launch().adopted) orders = nullptr;
  starting->started = std::move(started);
  starting->host->start([parts, orders = std::move(orders), hash = std::move(hash),
                         at = starting.get()](Result<DeclaredService> declared) mutable {
    Started callback = std::move(at->started);
    if (!declared) return callback(fail(std::move(declared.error())));
    const std::string& language = at->host->language();
    std::unique_ptr<HostInstance> instance(new HostInstance(parts, std::move(orders), std::move(hash),
                                                            language.substr(0, language.find(' ')),
                                                            *std::move(declared)));
    instance->use_host(std::move(at->host));
    callback(std::move(instance));
  });
  return starting;
}

HostInstance::HostInstance(Parts parts, Launcher orders, std::string hash, std::string language,
                           DeclaredService declared)
    : parts_(parts),
      launcher_(std::move(orders)),
      hash_(std::move(hash)),
      language_(std::move(language)),
      declared_(std::move(declared)) {}

void HostInstance::use_host(std::unique_ptr<ServiceHost> host) {
  object_.reset();
  host_ = std::move(host);
  if (!host_->launch().program) {
    object_ = std::make_unique<HostedService>(declared_, *host_);
    return;
  }
  auto program = std::make_unique<ProgramService>(declared_, *host_);
  program_ = program.get();
  object_ = std::move(program);
}

void HostInstance::configure_program(const ServiceSettings& settings) {
  if (program_ != nullptr) program_->configure(settings, hash_);
  object_->initial_overrides = settings.methods;
}

void HostInstance::on_unexpected_exit(ExitHandler broken) {
  host_->on_unexpected_exit([this, broken = std::move(broken)](std::string why) mutable {
    if (program_ != nullptr) program_->release_port();
    broken(std::move(why));
  });
}

ServiceInstance::Factory HostInstance::factory() const {
  if (program_ == nullptr || !has_loaded_code()) return {};
  return [parts = parts_, launcher = launcher_, hash = hash_, language = language_, declared = declared_] {
    std::unique_ptr<ServiceInstance> instance(new HostInstance(parts, launcher, hash, language, declared));
    (void)instance->recreate();
    return instance;
  };
}

/// Starts a new process at once; initialize() of the new object waits for its `hello`.
ServiceInstance::Recreated HostInstance::recreate() {
  HostLaunch launch = launcher_();
  if (!launch.saved_directory.empty()) launch.directory = launch.saved_directory;
  use_host(std::make_unique<ServiceHost>(parts_.loop, parts_.log, parts_.home, std::move(launch)));
  host_->start([this](const Result<DeclaredService>& declared) {
    if (declared && !same_methods(*declared, declared_))
      host_->kill(
          "has different methods than before because the service's files have changed; load the new version "
          "with `p2p_admin service reload " +
          declared_.name + "`");
  });
  return {};
}

std::string HostInstance::obstacle_to_restart() const {
  if (confinement().account.empty() || is_launcher_running()) return {};
  return std::string("not restarted, because the launcher is not running; run `sudo ") +
         launcher::enable_command + '`';
}

CodeLeft HostInstance::unload() {
  program_ = nullptr;
  object_.reset();
  host_.reset();
  return {};
}

}  // namespace p2p

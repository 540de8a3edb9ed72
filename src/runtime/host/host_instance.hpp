// HostInstance: the ServiceInstance of a service in a separate process.
//
//   HostInstance::start(parts, launcher, hash, [](Result<std::unique_ptr<HostInstance>> instance) { ... });
//
// Threads:  the main loop's.
// Lifetime: its owner's; the process ends with it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "framework/service_instance.hpp"
#include "host/hosted_service.hpp"
#include "host/program_service.hpp"
#include "host/service_host.hpp"

namespace p2p {

class HostInstance final : public ServiceInstance {
 public:
  struct Parts {
    Loop& loop;
    Log& log;
    CallRunner& home;
  };
  /// Returns how to start the process, with a new socket and token at each call.
  using Launcher = std::function<HostLaunch()>;
  using Started = std::move_only_function<void(Result<std::unique_ptr<HostInstance>>)>;

  /// `started` is called from the loop when the process has sent `hello`, or with the error. Keep the
  /// returned object until then: destroying it kills the process, and `started` is not called.
  [[nodiscard]] static std::shared_ptr<void> start(Parts parts, Launcher orders, std::string hash,
                                                   Started started);

  [[nodiscard]] const std::string& name() const override { return declared_.name; }
  [[nodiscard]] bool is_called_by_folder() const noexcept override { return declared_.folder_name; }
  [[nodiscard]] std::string_view language() const override { return language_; }
  [[nodiscard]] std::string_view isolation() const override { return "process"; }
  [[nodiscard]] const std::string& content_hash() const override { return hash_; }
  [[nodiscard]] HostedService& object() override { return *object_; }
  [[nodiscard]] std::size_t memory_bytes() const override { return host_ ? host_->memory_bytes() : 0; }
  [[nodiscard]] Confinement confinement() const override {
    return host_ ? host_->confinement() : Confinement();
  }
  void on_unexpected_exit(ExitHandler broken) override;
  void set_stop_timeout(std::chrono::milliseconds timeout) override { object_->stop_timeout = timeout; }
  void kill_process() override { host_->kill("did not stop in time"); }
  [[nodiscard]] bool was_killed_at_stop() const override { return host_ && host_->was_killed_at_stop(); }
  void hold_timers(bool held) override { host_->hold_timers(held); }
  [[nodiscard]] bool is_finishing_timers() const override { return host_->is_finishing_timers(); }
  [[nodiscard]] const BackgroundReport* background() const override {
    return host_ ? &host_->background() : nullptr;
  }
  [[nodiscard]] bool has_hand_over() const override { return declared_.hand_over; }
  [[nodiscard]] bool has_config_changed() const override { return declared_.config_changed; }
  [[nodiscard]] bool has_loaded_code() const override {
    if (program_ != nullptr) return launcher_ != nullptr;
    return language_ == "cpp" || !confinement().account.empty();
  }  // its process has its own copy of the library, or of all files
  [[nodiscard]] bool can_start_again() const override {
    return has_loaded_code() || (host_ && !host_->launch().saved_directory.empty());
  }
  [[nodiscard]] Recreated recreate() override;
  [[nodiscard]] std::string obstacle_to_restart() const override;
  CodeLeft unload() override;

  [[nodiscard]] ProgramProcess program() const override {
    return program_ ? program_->process() : ProgramProcess();
  }
  void configure_program(const ServiceSettings& settings) override;
  void set_start_limit(std::chrono::milliseconds limit, const std::string& name) override {
    if (program_ != nullptr) program_->set_start_limit(limit, name);
  }
  [[nodiscard]] Task<> precheck(std::uint16_t own_port) override { return program_->precheck(own_port); }
  void signal_endpoints_changed(std::int64_t change) override {
    if (program_ != nullptr) program_->signal_endpoints_changed(change);
  }
  [[nodiscard]] EndpointsReload endpoints_reload() const override {
    return program_ ? program_->endpoints_reload() : EndpointsReload();
  }
  void watch_traffic(std::chrono::milliseconds time, TrafficSeen seen) override {
    if (program_ != nullptr) program_->watch_traffic(time, std::move(seen));
  }
  [[nodiscard]] Factory factory() const override;
  [[nodiscard]] bool outlives_node() const override { return host_ && host_->launch().record.forget; }
  void detach() override { host_->detach(); }
  [[nodiscard]] bool was_started_with(const Value& config) const override {
    return program_ == nullptr || program_->was_started_with(config);
  }
  void record_as_serving() override {
    if (program_ != nullptr) program_->record_as_serving();
  }
  /// An adopted program has none at first.
  void set_launcher(Launcher orders) { launcher_ = std::move(orders); }

 private:
  HostInstance(Parts parts, Launcher orders, std::string hash, std::string language,
               DeclaredService declared);
  void use_host(std::unique_ptr<ServiceHost> host);

  Parts parts_;
  Launcher launcher_;
  std::string hash_, language_;
  DeclaredService declared_;
  std::unique_ptr<ServiceHost> host_;
  std::unique_ptr<HostedService> object_;
  ProgramService* program_ = nullptr;  // `object_`, if it is one
};

}  // namespace p2p

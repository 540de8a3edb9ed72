// ScriptedLoader: stands in for ServicesFolder. It watches the real folders that `deploy` installs, asks for leases, and tells
// the registry the same things in the same order. What it starts is a ScriptedInstance.
#pragma once

#include <map>
#include <optional>

#include "hosting/folder/installation_load.hpp"
#include "hosting/service_loader.hpp"
#include "tests/simulation/services/scripted_instance.hpp"

namespace p2p::sim {

class ScriptedLoader final : public ServiceLoader {
 public:
  ScriptedLoader(World& world, Node& node, ServiceRegistry& registry, std::string services_dir);

  /// Looks at all folders now, and then twice a second.
  void scan();
  void stop();

  void force_load(const std::string& name) override { (void)reload(name); }
  [[nodiscard]] bool reload(const std::string& name) override;
  [[nodiscard]] bool load_installed(const std::string& name) override;
  void expect_change(const std::string& name) override;
  void stand_by(const std::string& name, const std::string& why) override;
  [[nodiscard]] Result<void> disable(const std::string& name) override { return refuse(name); }
  [[nodiscard]] Result<void> enable(const std::string& name) override { return refuse(name); }
  [[nodiscard]] bool is_disabled(std::string_view /*name*/) const override { return false; }
  [[nodiscard]] bool is_held(std::string_view /*name*/) const override { return false; }
  [[nodiscard]] bool is_busy(std::string_view name) const override;
  [[nodiscard]] bool has_stopping_unit(const std::string& /*name*/) const override { return false; }
  [[nodiscard]] bool gives_accounts() const override { return false; }
  [[nodiscard]] Result<void> require_own_account(const std::string&) override { return {}; }
  [[nodiscard]] bool first_scan_done() const override { return has_scanned_; }
  void look_for_data(const std::string& name, DataDone done) override;

 private:
  struct Folder {
    std::string listed, examined;  // its script at the last look, and at the last load
    std::optional<Instant> missing_since;
    bool is_requested = false, is_installed = false;
    Instant installed_at{};  // when `is_installed` takes effect
    InstallationLoad installation_load;
    std::uint64_t job = 0;  // the load in progress
    std::unique_ptr<ScriptedInstance> starting;
  };
  struct Load {
    std::string name;
    std::uint64_t job = 0;
    Version version;
    ServiceSettings settings;
  };

  [[nodiscard]] static Result<void> refuse(const std::string& name) {
    return fail(Errc::unavailable, name + ": the simulation does not disable services");
  }
  void look(const std::string& name);
  void notice_missing(const std::string& name);
  /// Null if the load is no longer wanted.
  [[nodiscard]] Folder* folder_of(const Load& load);
  void spawn(const Load& load);
  void wait_for_lease(const Load& load, const LeaseAnswer& answer);
  void offer(const Load& load);
  static void cancel_load(Folder& folder);

  World& world_;
  Node& node_;
  ServiceRegistry& registry_;
  const std::string services_dir_;
  std::map<std::string, Folder, std::less<>> folders_;
  std::uint64_t last_job_ = 0;
  bool has_scanned_ = false, is_stopped_ = false;
};

}  // namespace p2p::sim

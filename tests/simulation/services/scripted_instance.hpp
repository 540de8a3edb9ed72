// ScriptedInstance: gives a Process to the real ServiceRegistry, as HostInstance does with a real one.
//
// Limits: a program ends with its node, as one without an account of its own does.
#pragma once

#include "tests/simulation/services/process.hpp"

namespace p2p::sim {

class ScriptedInstance final : public ServiceInstance {
 public:
  explicit ScriptedInstance(Launch launch);

  [[nodiscard]] const Process& process() const { return *process_; }

  [[nodiscard]] const std::string& name() const override { return launch_.service; }
  [[nodiscard]] std::string_view language() const override { return "cpp"; }
  [[nodiscard]] std::string_view isolation() const override { return "process"; }
  [[nodiscard]] const std::string& content_hash() const override { return script_; }
  [[nodiscard]] BaseService& object() override { return *object_; }
  void on_unexpected_exit(ExitHandler handler) override { process_->on_unexpected_exit(std::move(handler)); }
  void kill_process() override { process_->kill(); }
  [[nodiscard]] ProgramProcess program() const override;
  [[nodiscard]] Factory factory() const override;
  [[nodiscard]] Recreated recreate() override;
  CodeLeft unload() override;

 private:
  const Launch launch_;
  const std::string script_;
  std::unique_ptr<Process> process_;
  std::unique_ptr<BaseService> object_;
};

}  // namespace p2p::sim

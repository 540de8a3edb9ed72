// ProgramService: the HostedService of a program. It chooses the port, and tells the runner what to start
// (docs/protocol/runner.md).
//
// Threads, lifetime: as HostedService.
#pragma once

#include "framework/service_instance.hpp"
#include "host/hosted_service.hpp"
#include "host/program_order.hpp"
#include "host/program_ports.hpp"

namespace p2p {

class ProgramService final : public HostedService {
 public:
  using HostedService::HostedService;

  /// Call it first. `content` is the digest of the program's files.
  void configure(const ServiceSettings& settings, const std::string& content);
  /// As in ServiceInstance.
  [[nodiscard]] Task<> precheck(std::uint16_t own_port);
  [[nodiscard]] ProgramProcess process() const { return {pid_, order_.port, order_.host}; }
  /// The program has ended.
  void release_port() { port_.reset(); }
  [[nodiscard]] bool was_started_with(const Value& variables) const;
  void record_as_serving() const;
  Task<> cleanup() override;

 private:
  [[nodiscard]] std::string digest_of(const Value& variables) const;
  [[nodiscard]] Task<> initialize_process() override;
  void choose_port();

  ProgramOrder order_;
  std::string version_;
  ProgramPorts::Claim port_;
  std::int64_t pid_ = 0;
};

}  // namespace p2p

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
  ProgramService(const DeclaredService& declared, ServiceHost& its_host);
  ~ProgramService() override;

  /// Call it first. `content` is the digest of the program's files.
  void configure(const ServiceSettings& settings, const std::string& content);
  /// As in ServiceInstance.
  void set_start_limit(std::chrono::milliseconds limit, const std::string& name);
  [[nodiscard]] Task<> precheck(std::uint16_t own_port);
  void signal_endpoints_changed(std::int64_t change);
  [[nodiscard]] EndpointsReload endpoints_reload() const;
  void watch_traffic(std::chrono::milliseconds time, ServiceInstance::TrafficSeen seen);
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
  void on_runner_notification(std::string_view method, const Value& params);

  ProgramOrder order_;
  std::string version_;
  ProgramPorts::Claim port_;
  std::int64_t pid_ = 0;
  EndpointsReload reload_;
  bool confirms_endpoints_ = false;  // a runner of an earlier release does not
  ServiceInstance::TrafficSeen traffic_seen_;
};

}  // namespace p2p

// The services of the simulation, and their versions. A version is a real package with a service.toml, and a file `script`
// that says how its processes behave.
#pragma once

#include <chrono>
#include <filesystem>
#include <string>

namespace p2p::sim {

/// Whether a service writes files, and what its service.toml says about them.
enum class Data {
  none,
  declared,  ///< stateful = true
  unstated,
  disposable  ///< stateful = false
};

struct Workload {
  std::string name;
  std::size_t copies = 0;  ///< 0: it is deployed to w1 and w2 by name
  bool is_exclusive = false;
  bool reads_variables = false;
  bool stops_first = false;  ///< as a program, it has a fixed port
  bool has_release = false;  ///< as a program
  Data data = Data::none;

  [[nodiscard]] std::size_t wanted() const { return copies > 0 ? copies : 2; }
  [[nodiscard]] bool keeps_data() const { return data == Data::declared || data == Data::unstated; }
  /// The name under which a situation is counted for this kind of data.
  [[nodiscard]] std::string situation(const std::string& text) const;
};

enum class Behaviour { good, starts_slowly, warms_up, fails_to_start, unhealthy, crashes };

inline constexpr std::chrono::seconds warm_up_time{20};

struct Version {
  int number = 0;
  Behaviour behaviour = Behaviour::good;

  [[nodiscard]] bool is_bad() const { return behaviour >= Behaviour::fails_to_start; }
  /// The text of the file `script`: "3 starts_slowly".
  [[nodiscard]] std::string script() const;
  [[nodiscard]] static Version of_script(const std::string& script);
  bool operator==(const Version&) const = default;
};

/// How all services of a seed are run.
struct Runtime {
  bool are_programs = false;
  std::chrono::seconds stop_time{};  ///< that a process needs
};

struct PackedVersion {
  std::string hash, archive, service_toml;
};

[[nodiscard]] PackedVersion pack_version(const Workload& workload, const Runtime& runtime,
                                         const Version& version);

}  // namespace p2p::sim

#include "hosting/compiling/compiler_room.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <string>

#include <sched.h>
#include <unistd.h>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

std::uint64_t number_at(std::string_view text, std::size_t place) {
  while (place < text.size() && text[place] == ' ') ++place;
  std::uint64_t number = 0;
  std::from_chars(text.data() + std::min(place, text.size()), text.data() + text.size(), number);
  return number;
}

int cores_by_affinity(int all) {
  cpu_set_t set;
  CPU_ZERO(&set);
  return ::sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : all;
}

}  // namespace

int compilers_at_once(const MachineLoad& load, int running) noexcept {
  const int others = std::max(0, load.runnable - running);
  const int idle = std::min(load.cores - others, static_cast<int>(std::lround(load.allowed)));
  const auto fitting = [](std::uint64_t memory) {
    return static_cast<int>(std::min<std::uint64_t>(memory / memory_of_compiler, max_compilers));
  };
  int count = std::min(idle, running + fitting(load.free_memory));
  // What the rest of the container uses is not known here: half is left to it.
  if (load.memory_limit > 0) count = std::min(count, fitting(load.memory_limit / 2));
  return std::clamp(count, 1, max_compilers);
}

int runnable_in(std::string_view loadavg) noexcept {
  std::size_t place = 0;
  for (int i = 0; i < 3 && place != loadavg.npos; ++i) place = loadavg.find(' ', place + 1);
  return place == loadavg.npos ? 0 : static_cast<int>(number_at(loadavg, place));
}

MachineLoad read_machine_load(const ContainerLimits& limits) {
  MachineLoad load;
  load.cores = static_cast<int>(std::max(1L, ::sysconf(_SC_NPROCESSORS_ONLN)));
  load.allowed = cores_by_affinity(load.cores);
  if (limits.cores > 0) load.allowed = std::min(load.allowed, limits.cores);
  load.runnable = runnable_in(read_text("/proc/loadavg")) - 1;  // without the thread that reads it
  const std::string memory = read_text("/proc/meminfo");
  const std::size_t place = memory.find("MemAvailable:");
  load.free_memory = place == memory.npos ? 0 : number_at(memory, place + 13) * 1024;
  load.memory_limit = limits.memory;
  return load;
}

}  // namespace p2p

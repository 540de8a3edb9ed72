// For LD_PRELOAD in user-mode-linux 6.1, which otherwise panics on processors with AMX. Its buffer for the extended registers is
// smaller than theirs, and the host only accepts a complete set. Zeros are the initial state of the missing registers.
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <sys/uio.h>

namespace {

using Ptrace = long (*)(int, pid_t, std::uintptr_t, void*);

// The kernel's stacks are too small for the dynamic linker, so this is looked up before it boots.
const auto libc_ptrace = reinterpret_cast<Ptrace>(::dlsym(RTLD_NEXT, "ptrace"));

}  // namespace

extern "C" [[gnu::visibility("default")]] long ptrace(int request, pid_t pid, std::uintptr_t address,
                                                      void* data) {
  if (request != PTRACE_SETREGSET || address != NT_X86_XSTATE)
    return libc_ptrace(request, pid, address, data);
  constexpr std::size_t padded_size = 16'384;  // AMX needs 11,008 bytes; the host ignores the rest
  static std::array<char, padded_size> registers{};
  const auto* given = static_cast<const iovec*>(data);
  std::memcpy(registers.data(), given->iov_base, std::min(given->iov_len, registers.size()));
  iovec padded{.iov_base = registers.data(), .iov_len = registers.size()};
  return libc_ptrace(request, pid, address, &padded);
}

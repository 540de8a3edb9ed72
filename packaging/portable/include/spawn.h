// For the portable build: posix_spawn with the file actions chdir, fchdir and closefrom, which glibc 2.28 lacks.
// It takes the place of <spawn.h>, and has only the actions and the flags that p2p_admin uses.
#pragma once

#include <cerrno>
#include <csignal>
#include <functional>
#include <string>
#include <vector>

#include <fcntl.h>
#include_next <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../../src/core/base/close_on_exec.hpp"

namespace p2p::old_glibc {

/// Each runs in the child, must not allocate, and sets errno when it returns false.
using FileActions = std::vector<std::function<bool()>>;

inline int clear(FileActions* actions) {
  actions->clear();
  return 0;
}

inline int add(FileActions* actions, std::function<bool()> action) {
  actions->push_back(std::move(action));
  return 0;
}

inline bool duplicate(int from, int to) {
  return (from == to ? ::fcntl(to, F_SETFD, 0) : ::dup2(from, to)) >= 0;
}

inline int add_dup2(FileActions* actions, int from, int to) {
  return add(actions, [=] { return duplicate(from, to); });
}

inline int add_open(FileActions* actions, int to, std::string path, int flags, mode_t mode) {
  return add(actions, [=] {
    const int opened = ::open(path.c_str(), flags | O_CLOEXEC, mode);
    return opened >= 0 && duplicate(opened, to);
  });
}

inline int add_chdir(FileActions* actions, std::string path) {
  return add(actions, [=] { return ::chdir(path.c_str()) == 0; });
}

inline int add_fchdir(FileActions* actions, int folder) {
  return add(actions, [=] { return ::fchdir(folder) == 0; });
}

inline int add_closefrom(FileActions* actions, int first) {
  return add(actions, [=] { return close_on_exec_from(first); });
}

inline bool prepare_child(const FileActions& actions, const sigset_t& mask) {
  for (int number = 1; number < NSIG; ++number) ::signal(number, SIG_DFL);
  if (::setsid() < 0) return false;
  for (const auto& action : actions)
    if (!action()) return false;
  return ::sigprocmask(SIG_SETMASK, &mask, nullptr) == 0;
}

template <auto Exec>
int spawn(pid_t* pid, const char* program, const FileActions* actions, const posix_spawnattr_t* attributes,
          char* const* words, char* const* variables) {
  short flags = 0;
  ::posix_spawnattr_getflags(attributes, &flags);
  if ((flags & ~POSIX_SPAWN_SETSIGMASK) != (POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF)) return ENOTSUP;
  sigset_t all, before;  // no handler of the parent may run in the child, which shares its memory
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  sigset_t mask = before;
  if ((flags & POSIX_SPAWN_SETSIGMASK) != 0) ::posix_spawnattr_getsigmask(attributes, &mask);
  volatile int error = 0;
  const pid_t child = ::vfork();
  if (child == 0) {
    if (prepare_child(*actions, mask)) Exec(program, words, variables);
    error = errno;
    ::_exit(127);
  }
  if (child < 0)
    error = errno;
  else if (error != 0)
    ::waitpid(child, nullptr, 0);
  else
    *pid = child;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return error;
}

}  // namespace p2p::old_glibc

#define posix_spawn_file_actions_t p2p::old_glibc::FileActions
#define posix_spawn_file_actions_init p2p::old_glibc::clear
#define posix_spawn_file_actions_destroy p2p::old_glibc::clear
#define posix_spawn_file_actions_adddup2 p2p::old_glibc::add_dup2
#define posix_spawn_file_actions_addopen p2p::old_glibc::add_open
#define posix_spawn_file_actions_addchdir_np p2p::old_glibc::add_chdir
#define posix_spawn_file_actions_addfchdir_np p2p::old_glibc::add_fchdir
#define posix_spawn_file_actions_addclosefrom_np p2p::old_glibc::add_closefrom
#define posix_spawn p2p::old_glibc::spawn<::execve>
#define posix_spawnp p2p::old_glibc::spawn<::execvpe>

#include "hosting/libraries/shared_object.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include <dlfcn.h>
#include <fmt/format.h>
#include <unistd.h>

#include "hosting/libraries/library_tables.hpp"
#include "hosting/libraries/service_threads.hpp"

namespace p2p {
namespace {

#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define P2P_KEEP_LIBRARIES  // reused addresses would give false reports
#endif
#endif
#ifdef P2P_KEEP_LIBRARIES
constexpr bool keep_libraries = true;
#else
constexpr bool keep_libraries = false;
#endif

/// noexcept: if the initializer of a static variable throws, the loader would stay locked. The process ends
/// here instead, so that the crash is logged and the LoadMark (build_store.hpp) remains.
void* open_library(const std::string& path) noexcept {
  // dlopen is declared as not throwing; called directly, the compiler would omit the call to std::terminate.
  void* (*volatile open)(const char*, int) = &::dlopen;
  return open(path.c_str(), RTLD_NOW | RTLD_LOCAL);
}

bool is_mapped(const std::string& path) {
  void* still = ::dlopen(path.c_str(), RTLD_NOLOAD | RTLD_NOW);
  if (still != nullptr) ::dlclose(still);
  return still != nullptr;
}

std::string threads_text(std::size_t count) {
  if (count == 1) return "a thread that the service started is still running";
  return fmt::format("{} threads that the service started are still running", count);
}

/// The loader recognises a file by its path and inode, so a copy is a new library to it.
std::string copy_of(const std::string& file) {
  std::string copy = file;
  copy.insert(std::min(copy.rfind(".so"), copy.size()), "-again");
  std::error_code ignored;  // then loading it fails, with the loader's message
  std::filesystem::copy_file(file, copy, ignored);
  return copy;
}

}  // namespace

SharedObject::SharedObject(std::string file, std::string_view service)
    : file_(std::move(file)), handle_(open_library(file_)) {
  set_service(service);
}

SharedObject::~SharedObject() {
  if (code_ != nullptr) code_->keep();
}

void SharedObject::set_service(std::string_view service) {
  code_.reset();
  if (handle_ != nullptr) code_ = std::make_unique<CodeRange>(handle_, service);
}

const PluginEntry* SharedObject::entry() const {
  return static_cast<const PluginEntry*>(::dlsym(handle_, "p2p_plugin_v1"));
}

bool SharedObject::has_detached_threads() const {
  return code_ != nullptr && running_threads(*code_).detached > 0;
}

CodeLeft SharedObject::keep(std::string reason) {
  ::unlink(file_.c_str());
  return {CodeLeft::Why::threads, std::move(reason), LibraryTables(handle_).mapped_bytes()};
}

CodeLeft SharedObject::close() {
  const CodeLeft left = handle_ == nullptr ? CodeLeft{} : close_library();
  if (left.why != CodeLeft::Why::threads) {
    code_.reset();
    handle_ = nullptr;
  }
  ::unlink(file_.c_str());
  return left;
}

CodeLeft SharedObject::close_library() {
  using Why = CodeLeft::Why;
  LibraryTables tables(handle_);
  const std::size_t bytes = tables.mapped_bytes();
  if (const std::size_t threads = running_threads(*code_).all; threads > 0)
    return {Why::threads, threads_text(threads), bytes};
  if (const std::string holder = tables.possible_holder(); !holder.empty()) {
    if (tables.has_thread_variables()) return {Why::loader, "it has thread_local variables", bytes};
    tables.destroy_static_variables();
    return {Why::callable, holder + " may have pointers to it", bytes};
  }
  if (keep_libraries) return {};
  code_.reset();
  ::dlclose(handle_);
  if (!is_mapped(file_)) return {};
  return {Why::loader,
          "the library cannot be unloaded, because it has a thread_local variable with a destructor or was "
          "compiled by g++ without -fno-gnu-unique",
          bytes};
}

CodeLeft SharedObject::reopen(std::string_view service, std::string reason) {
  if (keep_libraries) return {};
  const std::string next = copy_of(file_);
  CodeLeft left = reason.empty() ? close() : keep(std::move(reason));
  if (code_ != nullptr) code_->keep();
  file_ = next;
  handle_ = open_library(file_);
  set_service(service);
  return left;
}

}  // namespace p2p

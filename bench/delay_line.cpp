// A long link between two network namespaces, for kernels without netem: p2p_bench_delay_line MILLISECONDS
//
// It creates the tap devices `near` and `far`, prints a line, and passes each frame to the other device after the delay. It
// loses and reorders nothing, and has no limit of bandwidth. TCP segments stay merged, so that it needs little CPU.
#include <array>
#include <chrono>
#include <cstdio>
#include <deque>
#include <string>
#include <thread>

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

namespace {

using Clock = std::chrono::steady_clock;

int create_tap(const std::string& name) {
  ifreq device{};
  name.copy(device.ifr_name, IFNAMSIZ - 1);
  device.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR;
  const int fd = ::open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (::ioctl(fd, TUNSETIFF, &device) != 0 || ::ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0)
    return -1;
  return fd;
}

void pass_frames(int from, int to, std::chrono::milliseconds delay) {
  std::deque<std::pair<Clock::time_point, std::string>> frames;
  std::array<char, 128 << 10> buffer{};
  for (pollfd input{from, POLLIN, 0}; (input.revents & POLLERR) == 0;) {
    if (const ssize_t size = ::read(from, buffer.data(), buffer.size()); size > 0)
      frames.emplace_back(Clock::now() + delay, std::string(buffer.data(), static_cast<std::size_t>(size)));
    const Clock::time_point now = Clock::now();
    for (; !frames.empty() && frames.front().first <= now; frames.pop_front())
      (void)!::write(to, frames.front().second.data(), frames.front().second.size());
    const std::chrono::nanoseconds left =
        frames.empty() ? std::chrono::seconds(1) : frames.front().first - now;
    const timespec limit{left.count() / std::nano::den, left.count() % std::nano::den};
    (void)::ppoll(&input, 1, &limit, nullptr);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const std::chrono::milliseconds delay(std::stoi(argv[1]));
  const int near = create_tap("near"), far = create_tap("far");
  if (near < 0 || far < 0) {
    std::perror("creating tap devices with /dev/net/tun");
    return 1;
  }
  std::puts("ready");
  std::fflush(stdout);
  const std::jthread back(pass_frames, far, near, delay);
  pass_frames(near, far, delay);
}

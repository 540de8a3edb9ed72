// What facts are called in headings and sentences. docs/reference/facts.md lists the keys.
import { language } from '../base/texts.ts';

/** A `*` in a title is replaced by that part of the key. */
const titles: [key: string, en: string, ru: string][] = [
  ['hostname', 'Host name', 'Имя хоста'],
  ['kernel', 'Kernel', 'Ядро'],
  ['arch', 'Architecture', 'Архитектура'],
  ['os.name', 'Operating system', 'Система'],
  ['os.id', 'Distribution', 'Дистрибутив'],
  ['os.version', 'OS version', 'Версия ОС'],
  ['os.codename', 'OS codename', 'Кодовое имя ОС'],
  ['os.point_release', 'OS point release', 'Выпуск ОС'],
  ['cpu.count', 'Processors', 'Процессоры'],
  ['cpu.model', 'Processor model', 'Модель процессора'],
  ['memory.total', 'Total memory', 'Объём памяти'],
  ['swap.total', 'Total swap', 'Объём подкачки'],
  ['disks.full', 'Full disks', 'Заполненные диски'],
  ['disks.inodes_full', 'Disks short of inodes', 'Диски с нехваткой inode'],
  ['disks.*.size', 'Size of *', 'Размер *'],
  ['disks.*.available', 'Available on *', 'Свободно на *'],
  ['disks.*.used_percent', 'Disk usage of *', 'Занято на *'],
  ['disks.*.inodes_percent', 'Inode usage of *', 'Занято inode на *'],
  ['addresses', 'IP addresses', 'IP-адреса'],
  ['ports.tcp', 'TCP ports', 'Порты TCP'],
  ['ports.udp', 'UDP ports', 'Порты UDP'],
  ['virtualization', 'Virtualization', 'Виртуализация'],
  ['boot_time', 'Last boot', 'Время загрузки'],
  ['packages.*', 'Version of *', 'Версия *'],
  ['package_manager', 'Package manager', 'Менеджер пакетов'],
  ['unconfigured_packages', 'Unconfigured packages', 'Ненастроенные пакеты'],
  ['updates.count', 'Updates', 'Обновления'],
  ['updates.packages', 'Packages with updates', 'Пакеты с обновлениями'],
  ['updates.security_count', 'Security updates', 'Обновления безопасности'],
  ['updates.security', 'Packages with security updates', 'Пакеты с обновлениями безопасности'],
  ['updates.lists_age_hours', 'Age of package lists in hours', 'Возраст списков пакетов в часах'],
  ['units.failed', 'Failed units', 'Юниты со сбоем'],
  ['reboot.pending', 'Reboot needed', 'Нужна перезагрузка'],
  ['reboot.reason', 'Reason for the reboot', 'Причина перезагрузки'],
  ['reboot.inactive_kernel', 'Inactive kernel', 'Неактивное ядро'],
];

/** The users' own facts keep the names that they gave them. */
export function factTitle(key: string): string {
  for (const [pattern, en, ru] of titles) {
    const match = new RegExp(`^${pattern.replaceAll('.', '\\.').replace('*', '(.+)')}$`).exec(key);
    if (match) return { en, ru }[language()].replace('*', () => match[1]!);
  }
  return key;
}

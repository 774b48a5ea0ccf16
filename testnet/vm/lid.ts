/** Gives the guest a laptop's lid, which qemu lacks. Its sensor always says "closed", and is ignored until a test asks. */

/** ACPI bytecode for `Device (\_SB.LID0) { Name (_HID, "PNP0C0D") Name (_LID, Zero) }`. */
export const LID_TABLE = Buffer.from('\x5b\x82\x1f\\._SB_LID0\x08_HID\x0dPNP0C0D\x00\x08_LID\x00', 'latin1')

export const LID_KERNEL_FLAG = 'button.lid_init_state=open'

/** The sensor sends no events, and logind reads its state only when it starts. Inhibitor locks survive that restart. */
export const CLOSE_LID_SCRIPT = 'rmmod button; modprobe button lid_init_state=method; systemctl restart systemd-logind'
export const OPEN_LID_SCRIPT = 'rmmod button; modprobe button; systemctl restart systemd-logind'

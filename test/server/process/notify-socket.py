# systemd's end of NOTIFY_SOCKET: prints each message with the ID of the process that sent it, as the kernel reports it.
import socket
import struct
import sys

CREDENTIALS = struct.Struct("iII")

with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
    address = sys.argv[1]
    receiver.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, True)
    receiver.bind("\0" + address[1:] if address.startswith("@") else address)
    print("listening", flush=True)
    while True:
        message, ancillary, _, _ = receiver.recvmsg(4096, socket.CMSG_SPACE(CREDENTIALS.size))
        pid, _, _ = CREDENTIALS.unpack(ancillary[0][2])
        print(message.decode().strip(), "from", pid, flush=True)

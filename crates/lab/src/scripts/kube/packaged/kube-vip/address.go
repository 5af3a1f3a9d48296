package main

import (
	"encoding/binary"
	"fmt"
	"log"
	"net"
	"slices"
	"syscall"
)

// address is a virtual IPv4 address on an interface. The image has no `ip`, so it asks the kernel directly.
type address struct {
	ip   net.IP
	link *net.Interface
}

func newAddress(text, name string) (*address, error) {
	ip := net.ParseIP(text).To4()
	if ip == nil {
		return nil, fmt.Errorf("`%s` is not an IPv4 address", text)
	}
	link, err := net.InterfaceByName(name)
	return &address{ip, link}, err
}

// hold adds the address unless it is there, and announces it.
func (a *address) hold() error {
	if err := a.change(syscall.RTM_NEWADDR, syscall.NLM_F_CREATE|syscall.NLM_F_EXCL); err != nil && err != syscall.EEXIST {
		return fmt.Errorf("cannot add %s: %w", a.ip, err)
	}
	return a.announce()
}

// release removes the address if it is there.
func (a *address) release() {
	if err := a.change(syscall.RTM_DELADDR, 0); err != nil && err != syscall.EADDRNOTAVAIL {
		log.Printf("cannot remove %s: %v", a.ip, err)
	}
}

// change sends a netlink request about the address as a /32, and returns the kernel's answer.
func (a *address) change(kind, flags uint16) error {
	socket, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW, syscall.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	message := struct {
		Header    syscall.NlMsghdr
		Address   syscall.IfAddrmsg
		Attribute syscall.RtAttr
		IP        [4]byte
	}{
		syscall.NlMsghdr{Type: kind, Flags: syscall.NLM_F_REQUEST | syscall.NLM_F_ACK | flags},
		syscall.IfAddrmsg{Family: syscall.AF_INET, Prefixlen: 32, Index: uint32(a.link.Index)},
		syscall.RtAttr{Len: syscall.SizeofRtAttr + net.IPv4len, Type: syscall.IFA_LOCAL},
		[4]byte(a.ip),
	}
	message.Header.Len = uint32(binary.Size(message))
	request, err := binary.Append(nil, binary.NativeEndian, message)
	if err == nil {
		err = syscall.Sendto(socket, request, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK})
	}
	answer := make([]byte, 256)
	if err == nil {
		_, _, err = syscall.Recvfrom(socket, answer, 0)
	}
	if code := int32(binary.NativeEndian.Uint32(answer[syscall.SizeofNlMsghdr:])); code != 0 {
		return syscall.Errno(-code)
	}
	return err
}

// announce broadcasts a gratuitous ARP request, so that neighbours forget the previous holder.
func (a *address) announce() error {
	socket, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	// Ethernet, IPv4, the lengths of their addresses, and the operation.
	header := []byte{0, 1, 8, 0, 6, 4, 0, 1}
	return syscall.Sendto(socket, slices.Concat[[]byte](header, a.link.HardwareAddr, a.ip, make([]byte, 6), a.ip), 0,
		&syscall.SockaddrLinklayer{
			Protocol: binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, syscall.ETH_P_ARP)),
			Ifindex:  a.link.Index,
			Halen:    6,
			Addr:     [8]byte{255, 255, 255, 255, 255, 255},
		})
}
